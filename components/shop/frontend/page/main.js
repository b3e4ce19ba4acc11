// Entry point. The URL selects the view, so every view can be linked to.

import * as account from "./account.js";
import * as catalogue from "./catalogue.js";
import * as checkout from "./checkout.js";
import * as customer from "./customer.js";
import * as order from "./order.js";
import { byId } from "./elements.js";

const ORDER = /^#\/orders\/([0-9a-f-]+)$/;
const TITLES = { shop: "Bookshop", order: "Order – Bookshop", account: "Your account – Bookshop" };

function showView() {
  const [, id] = ORDER.exec(location.hash) ?? [];
  const view = id !== undefined ? "order" : location.hash === "#/account" ? "account" : "shop";
  for (const name of Object.keys(TITLES)) {
    byId(name).hidden = name !== view;
  }
  document.title = TITLES[view];
  window.scrollTo(0, 0);
  order.leave();
  if (view === "order") {
    order.show(id);
  } else if (view === "account") {
    account.show();
  } else {
    catalogue.refresh();
  }
}

/** Goes to the basket from any view. */
function goToBasket(event) {
  event.preventDefault();
  if (byId("shop").hidden) {
    location.hash = "#/";
    showView();
  }
  checkout.goToBasket();
}

checkout.open();
account.open();
byId("to-basket").addEventListener("click", goToBasket);
byId("skip").addEventListener("click", goToBasket);
window.addEventListener("hashchange", showView);
showView();
await Promise.all([catalogue.load(), customer.load()]);
checkout.showBasket();

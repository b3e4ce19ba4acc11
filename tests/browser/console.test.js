import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { SOON, ask, confirm, go, type, watch } from "./console.js";
import { DESKTOP, add, assertFits, buy, picture, result, visit } from "./shop.js";

const LAPTOP = { viewport: { width: 1440, height: 900 } };
const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true, deviceScaleFactor: 2 };
const VIEWS = { Cluster: "Services", Replicas: "Leader history", Orders: "Depth", Traces: "Latest", Changes: "Revisions", Logs: "Log lines, newest last", Faults: "Links", SQL: "Slow statements" };

async function order() {
  await visit(DESKTOP, async (page) => {
    await add(page, "Emma");
    await buy(page);
    await result(page, "Order Approved").waitFor();
  });
}

for (const [name, device] of Object.entries({ laptop: LAPTOP, phone: PHONE })) {
  for (const colorScheme of ["light", "dark"]) {
    test(`every view of the console fits a ${name} in ${colorScheme} colours`, async () => {
      await order();
      await watch({ ...device, colorScheme }, "cluster", async (page) => {
        for (const [view, part] of Object.entries(VIEWS)) {
          await go(page, view);
          await page.getByRole("region", { name: part, exact: true }).first().waitFor();
          await assertFits(page);
          await picture(page, `console-${view.toLowerCase()}-${name}-${colorScheme}`);
        }
      });
    });
  }
}

test("the cluster shows its hosts and the call graph", async () => {
  await order();
  await watch(LAPTOP, "cluster", async (page) => {
    for (const host of ["alpha", "beta", "gamma"]) {
      await page.getByRole("region", { name: host, exact: true }).getByText(/^running/).waitFor(SOON);
    }
    await page.getByRole("img", { name: /^Calls between services/ }).getByText("orchestrator").first().waitFor(SOON);
    const row = page.getByRole("region", { name: "Services" }).last().getByRole("row", { name: /^orchestrator/ });
    await row.getByText("alpha, beta, gamma").waitFor({ state: "attached" });
  });
});

test("a leader that is killed is replaced, its election is shown, and it comes back", async () => {
  const { leader } = await ask("groups/orders");
  await watch(LAPTOP, "faults", async (page) => {
    await page.getByRole("button", { name: `Kill ${leader}`, exact: true }).click();
    await page.getByRole("dialog").getByText(/It leads .*orders/).waitFor();
    await page.getByRole("dialog").getByRole("button", { name: "Kill", exact: true }).click();
    await go(page, "Replicas");
    const group = page.getByRole("region", { name: "orders", exact: true });
    const others = ["alpha", "beta", "gamma"].filter((host) => host !== leader);
    await group.getByText("leader", { exact: true }).waitFor(SOON);
    await group.getByRole("listitem").filter({ hasText: new RegExp(`^(${others.join("|")})leader`) }).waitFor(SOON);
    await page.getByRole("link", { name: "orders", exact: true }).click();
    const election = page.getByRole("region", { name: /^Election of orders, term \d+$/ });
    await election.getByText("accepts writes").first().waitFor(SOON);
    await picture(page, "console-election");
    await go(page, "Cluster");
    await page.getByRole("region", { name: leader, exact: true }).getByText(/^running/).waitFor(SOON);
    await page.getByRole("region", { name: "Recent events" }).getByText(/ leads .*orders/).waitFor(SOON);
  });
});

test("a stopped host stays stopped until it is started", () =>
  watch(LAPTOP, "faults", async (page) => {
    await confirm(page, "Stop gamma", "Stop");
    const start = page.getByRole("button", { name: "Start gamma", exact: true });
    await start.waitFor(SOON);
    await page.getByRole("link", { name: "gamma: it is stopped" }).waitFor(SOON);
    await start.click();
    await page.getByRole("button", { name: "Kill gamma", exact: true, disabled: false }).waitFor(SOON);
  }));

test("a fault on a link is shown and can be healed", () =>
  watch(LAPTOP, "faults", async (page) => {
    await page.getByLabel(/^From/).selectOption("beta");
    await page.getByLabel(/^To/).selectOption("gamma");
    await page.getByLabel(/^For/).selectOption("Until healed");
    await page.getByRole("button", { name: "Inject" }).click();
    const links = page.getByRole("region", { name: "Links" });
    await links.getByText("+50 ms").waitFor(SOON);
    await page.getByRole("link", { name: "cluster: faults are injected on 1 link" }).waitFor(SOON);
    await page.getByRole("button", { name: "Heal all" }).click();
    await links.getByText("+50 ms").waitFor({ state: "detached", ...SOON });
  }));

test("a dead order is redriven, and another one discarded", async () => {
  const ids = ["first000-order", "other000-order"];
  await type("stop", "order-executor");
  try {
    for (const id of ids) {
      await type("call", "order-queue.enqueue", `{order-id: "${id}", items: [{name: "Emma", quantity: 1}], shipping-method: express}`, JSON.stringify(`${id} ${Date.now()}`));
    }
    const isDead = async (id) => /state: dead/.test(await type("call", "order-queue.find", JSON.stringify(id)));
    while (!(await isDead(ids[0]) && (await isDead(ids[1])))) {
      const [, token] = (await type("call", "order-queue.dequeue", '"nobody"')).match(/token: (\d+)/) ?? [];
      if (token) {
        await type("call", "order-queue.nack", token, '"the warehouse is closed"');
      }
    }
    await watch(LAPTOP, "orders", async (page) => {
      await page.getByRole("link", { name: /^Dead/ }).click();
      const row = (id) => page.getByRole("row").filter({ hasText: id.slice(0, 8) });
      await row(ids[0]).getByText("the warehouse is closed").waitFor(SOON);
      await picture(page, "console-dead");
      await page.getByRole("button", { name: `Redrive order ${ids[0].slice(0, 8)}` }).click();
      await row(ids[0]).waitFor({ state: "detached", ...SOON });
      await confirm(page, `Discard order ${ids[1].slice(0, 8)}`, "Discard");
      await page.getByText("None at the moment").waitFor(SOON);
    });
    assert.match(await type("call", "order-queue.find", JSON.stringify(ids[0])), /ready/);
    assert.match(await type("call", "order-queue.find", JSON.stringify(ids[1])), /none/);
  } finally {
    await type("start", "order-executor");
  }
});

test("a trace is shown as a waterfall and as a space-time diagram", async () => {
  await order();
  await watch(LAPTOP, "traces", async (page) => {
    const bought = page.getByRole("row").filter({ hasText: "POST /checkout" }).first();
    await bought.getByRole("link").click(SOON);
    const calls = page.getByRole("region", { name: "Calls", exact: true });
    await calls.getByRole("link", { name: /^check-card-fraud/ }).click(SOON);
    await page.getByRole("region", { name: "check-card-fraud", exact: true }).getByText(/^fraud-detection, version \d+$/).waitFor();
    await picture(page, "console-way");
    await page.getByRole("link", { name: "Cause and effect" }).click();
    await page.getByRole("img", { name: "Space-time diagram of the calls" }).getByText("checkout", { exact: true }).waitFor();
    await picture(page, "console-causes");
    const trace = new URL(page.url()).hash.match(/[0-9a-f]{32}/)[0];
    await page.getByRole("link", { name: "← Traces" }).click();
    await page.getByRole("searchbox", { name: "Order or trace" }).fill(trace);
    await page.getByRole("button", { name: "Show trace" }).click();
    await calls.getByRole("link", { name: /^POST \/checkout/ }).waitFor(SOON);
  });
});

test("a canary is compared with the active version and rolled back with one button", async () => {
  const file = join(process.env.COMPONENTS ?? "target/wasm32-wasip2/component", "fraud_detection_v2.wasm");
  await type("swap", "fraud-detection", file, "--canary", "25%", "--no-wait");
  await watch(LAPTOP, "changes", async (page) => {
    const trial = page.getByRole("region", { name: /^fraud-detection: version \d+ to \d+$/ });
    await trial.getByRole("img", { name: /gets 25 % of the calls/ }).waitFor(SOON);
    await order();
    await trial.getByRole("row", { name: /^Calls/ }).filter({ hasText: /[1-9]/ }).waitFor(SOON);
    await picture(page, "console-trial");
    await confirm(page, "Roll back", "Roll back");
    await page.getByRole("region", { name: "No canary in progress" }).waitFor(SOON);
    await page.getByText(/^All hosts run revision \d+$/).waitFor(SOON);
  });
});

test("logs of all hosts are filtered by the URL", () =>
  watch(LAPTOP, "logs?service=host&host=beta", async (page) => {
    const lines = page.getByRole("region", { name: "Log lines, newest last" }).getByRole("listitem");
    await lines.first().waitFor(SOON);
    const [hosts, services] = await Promise.all([lines.locator(".host-name").allInnerTexts(), lines.locator(".service").allInnerTexts()]);
    assert.deepEqual([[...new Set(hosts)], [...new Set(services)]], [["beta"], ["host"]]);
    await page.getByRole("searchbox", { name: "Contains" }).fill("no line contains this");
    await page.getByText("No matching lines").waitFor();
  }));

test("the keyboard reaches every view", () =>
  watch(LAPTOP, "cluster", async (page) => {
    await page.keyboard.press("2");
    await page.getByRole("region", { name: "Leader history" }).waitFor();
    await page.keyboard.press("?");
    await page.getByRole("dialog").getByRole("heading", { name: "Keyboard" }).waitFor();
    await page.keyboard.press("Escape");
    await page.keyboard.press("/");
    await page.getByRole("searchbox", { name: "Contains" }).waitFor();
  }));

test("a shortcut works immediately after a dialog closes", () =>
  watch(LAPTOP, "cluster", async (page) => {
    await page.keyboard.press("?");
    // Do both in one task, before the next frame moves the focus out of the dialog.
    await page.getByRole("dialog").evaluate((dialog) => {
      const { activeElement, defaultView } = dialog.ownerDocument;
      dialog.close();
      activeElement.dispatchEvent(new defaultView.KeyboardEvent("keydown", { key: "/", bubbles: true }));
    });
    await page.getByRole("searchbox", { name: "Contains" }).waitFor();
  }));

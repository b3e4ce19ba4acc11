// Shows the list, and sends each change to the JSON API.

/** @typedef {{ id: number, title: string, completed: boolean }} Todo */

const input = /** @type {HTMLInputElement} */ (document.querySelector("input"));
const list = /** @type {HTMLElement} */ (document.querySelector("ul"));
const status = /** @type {HTMLElement} */ (document.querySelector("[role=status]"));
const template = /** @type {HTMLTemplateElement} */ (document.querySelector("template"));

/** @type {(method: string, path: string, body?: object) => Promise<Response>} */
async function send(method, path, body) {
  const response = await fetch(path, { method, headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`The server answered ${response.status}`);
  return response;
}

/** @type {(todo: Todo) => Element} */
function row(todo) {
  const item = document.importNode(template.content, true).children[0];
  const [toggle, title, remove] = item.children;
  item.classList.toggle("done", todo.completed);
  title.textContent = todo.title;
  toggle.id = `toggle-${todo.id}`;
  toggle.ariaLabel = `Done: ${todo.title}`;
  toggle.ariaPressed = String(todo.completed);
  toggle.addEventListener("click", () => update(send("PATCH", `todos/${todo.id}`, { completed: !todo.completed }), toggle.id));
  remove.ariaLabel = `Delete ${todo.title}`;
  remove.addEventListener("click", () => update(send("DELETE", `todos/${todo.id}`), input.id));
  return item;
}

/** @type {(change?: Promise<Response>, focusId?: string) => Promise<void>} */
async function update(change, focusId = "") {
  try {
    await change;
    /** @type {Todo[]} */
    const todos = await (await send("GET", "todos")).json();
    list.replaceChildren(...todos.map(row));
    status.textContent = todos.length ? `${todos.filter((todo) => !todo.completed).length} left` : "Nothing to do yet";
    if (focusId) document.getElementById(focusId)?.focus();
  } catch (error) {
    status.textContent = String(error);
  }
}

input.form?.addEventListener("submit", (event) => {
  event.preventDefault();
  update(send("POST", "todos", { title: input.value }));
  input.value = "";
});
update();

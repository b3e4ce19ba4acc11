"""A to-do list with a page at `/` and a JSON API at `/todos`."""

from typing import Any

import todos
from flask import Flask, abort, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from werkzeug import Response
from werkzeug.exceptions import HTTPException

TITLE_MAX = 200

app = Flask(__name__)
app.config["MAX_CONTENT_LENGTH"] = 16 * 1024


def checked(body: Any, needs_title: bool = False) -> todos.Todo:
    """Returns the fields that a client may set, or responds with 400."""
    if not isinstance(body, dict):
        abort(400, "the body must be a JSON object")
    fields = {name: body[name] for name in ("title", "completed", "order") if name in body}
    if needs_title or "title" in fields:
        title = fields.get("title")
        if not isinstance(title, str) or not 0 < len(title.strip()) <= TITLE_MAX:
            abort(400, f"title must be a string of 1 to {TITLE_MAX} characters")
        fields["title"] = title.strip()
    if not isinstance(fields.get("completed", False), bool):
        abort(400, "completed must be true or false")
    if type(fields.get("order", 0)) is not int:
        abort(400, "order must be an integer")
    return fields


def shown(todo: todos.Todo | None) -> todos.Todo:
    if todo is None:
        abort(404, "there is no such item")
    return {**todo, "url": url_for("read_todo", todo_id=todo["id"], _external=True)}


@app.get("/")
def page() -> str:
    return render_template("index.html", todos=todos.everything(), title_max=TITLE_MAX)


@app.post("/")
def submit() -> Response:
    form = request.form
    if "toggle" in form:
        todo = shown(todos.find(form.get("toggle", 0, type=int)))
        todos.change(todo["id"], {"completed": not todo["completed"]})
    elif "delete" in form:
        todos.remove(form.get("delete", 0, type=int))
    else:
        todos.add(checked({"title": form.get("title")}))
    return redirect(url_for("page"), 303)


@app.get("/todos")
def list_todos() -> list[todos.Todo]:
    return [shown(todo) for todo in todos.everything()]


@app.post("/todos")
def add_todo() -> ResponseReturnValue:
    return shown(todos.add(checked(request.get_json(force=True), needs_title=True))), 201


@app.delete("/todos")
def clear_todos() -> ResponseReturnValue:
    todos.clear()
    return "", 204


@app.get("/todos/<int:todo_id>")
def read_todo(todo_id: int) -> todos.Todo:
    return shown(todos.find(todo_id))


@app.patch("/todos/<int:todo_id>")
def change_todo(todo_id: int) -> todos.Todo:
    return shown(todos.change(todo_id, checked(request.get_json(force=True))))


@app.delete("/todos/<int:todo_id>")
def remove_todo(todo_id: int) -> ResponseReturnValue:
    todos.remove(todo_id)
    return "", 204


@app.errorhandler(HTTPException)
def explain(error: HTTPException) -> ResponseReturnValue:
    return ({"error": error.description}, error.code or 500) if request.path.startswith("/todos") else error


@app.after_request
def allow_other_origins(response: Response) -> Response:
    if request.path.startswith("/todos"):
        response.headers["Access-Control-Allow-Origin"] = "*"
        response.headers["Access-Control-Allow-Headers"] = "Content-Type"
        response.headers["Access-Control-Allow-Methods"] = "GET, POST, PATCH, DELETE"
    return response

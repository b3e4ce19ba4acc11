"""A to-do list with a page at `/`, a JSON API at `/todos` and its description at `/docs`."""

from pathlib import Path

import todos
from fastapi import FastAPI, HTTPException, Request
from fastapi.middleware.cors import CORSMiddleware
from fastapi.responses import HTMLResponse
from fastapi.staticfiles import StaticFiles
from pydantic import BaseModel, ConstrainedStr, StrictBool, StrictInt

STATIC = Path(__file__).parent / "static"

app = FastAPI(title="To do")
app.add_middleware(CORSMiddleware, allow_origins=["*"], allow_methods=["*"], allow_headers=["*"])
app.mount("/static", StaticFiles(directory=STATIC), name="static")


class Title(ConstrainedStr):
    strict = True
    strip_whitespace = True
    min_length = 1
    max_length = 200


class Change(BaseModel):
    title: Title | None = None
    completed: StrictBool | None = None
    order: StrictInt | None = None


class NewTodo(Change):
    title: Title


class Todo(BaseModel):
    id: int
    title: str
    completed: bool
    order: int
    url: str


def shown(request: Request, todo: todos.Todo | None) -> Todo:
    if todo is None:
        raise HTTPException(404, "there is no such item")
    return Todo(**todo, url=str(request.url_for("read_todo", todo_id=todo["id"])))


@app.get("/", include_in_schema=False)
def page(request: Request) -> HTMLResponse:
    return HTMLResponse((STATIC / "index.html").read_text("utf-8").replace("BASE_PATH", request.scope.get("root_path", "")))


@app.get("/todos")
def list_todos(request: Request) -> list[Todo]:
    return [shown(request, todo) for todo in todos.everything()]


@app.post("/todos", status_code=201)
def add_todo(request: Request, todo: NewTodo) -> Todo:
    return shown(request, todos.add(todo.dict(exclude_none=True)))


@app.delete("/todos", status_code=204)
def clear_todos() -> None:
    todos.clear()


@app.get("/todos/{todo_id}")
def read_todo(request: Request, todo_id: int) -> Todo:
    return shown(request, todos.find(todo_id))


@app.patch("/todos/{todo_id}")
def change_todo(request: Request, todo_id: int, change: Change) -> Todo:
    return shown(request, todos.change(todo_id, change.dict(exclude_none=True)))


@app.delete("/todos/{todo_id}", status_code=204)
def remove_todo(todo_id: int) -> None:
    todos.remove(todo_id)

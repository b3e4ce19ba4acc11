// The to-dos, in the store that the cluster file calls `default`.

import { store } from "./bookshop/index.js";

export interface Fields {
  title: string;
  completed: boolean;
  order: number;
}

export interface Todo extends Fields {
  id: number;
}

const PREFIX = "todo/";
const data = store("default");

export function list(): Todo[] {
  const all = data.jsonEntries<Todo>(PREFIX).map(([, todo]) => todo);
  return all.sort((left, right) => left.order - right.order || left.id - right.id);
}

export function find(id: number): Todo | undefined {
  return data.getJson<Todo>(PREFIX + id);
}

export function create(fields: Pick<Fields, "title"> & Partial<Fields>): Todo {
  const id = data.increment("last-id");
  const todo = { id, completed: false, order: id, ...fields };
  data.setJson(PREFIX + id, todo);
  return todo;
}

/** Changes a to-do atomically, so that concurrent changes to different fields all take effect. */
export function update(id: number, changes: Partial<Fields>): Todo | undefined {
  return data.updateJson<Todo>(PREFIX + id, (todo) => todo && { ...todo, ...changes });
}

export function remove(id: number): void {
  data.delete(PREFIX + id);
}

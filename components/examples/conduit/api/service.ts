// The RealWorld API, at `/api`.

import { DrizzleQueryError } from "drizzle-orm";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { cors } from "hono/cors";
import { HTTPException } from "hono/http-exception";
import { isRetryable, platformCause } from "./bookshop/index.js";
import { fail, failure } from "./http.js";
import { articleRoutes } from "./routes/articles.js";
import { commentRoutes } from "./routes/comments.js";
import { listRoutes } from "./routes/lists.js";
import { profileRoutes } from "./routes/profiles.js";
import { userRoutes } from "./routes/users.js";

const BODY_BYTES_MAX = 256 * 1024;

const app = new Hono().basePath("/api");

app.use(cors(), bodyLimit({ maxSize: BODY_BYTES_MAX, onError: () => fail(413, `the body exceeds ${BODY_BYTES_MAX} bytes`) }));

// `/articles/feed` must come before `/articles/:slug`.
for (const routes of [userRoutes, profileRoutes, listRoutes, articleRoutes, commentRoutes]) app.route("/", routes);

app.notFound(() => failure(404, "there is no such route; try /api/articles"));

app.onError((error) => {
  if (error instanceof HTTPException) return error.getResponse();
  // Drizzle's message lists the statement's parameters, which may include a password hash.
  if (error instanceof DrizzleQueryError) console.error(error.query, error.cause);
  else console.error(error);
  if (isRetryable(error)) return failure(503, "the database is unavailable; try again");
  if (platformCause(error)?.code === "unavailable") return failure(503, "the database did not respond; the request may have taken effect");
  return failure(500, "internal error");
});

export default app;

// Asks the shop, and makes one kind of answer of whatever comes back.

/** What is said if there is no answer that could be read. */
const SILENCE = { message: "The shop did not answer. Try again in a moment." };

/** Tells the shop that its own page asks, also behind a proxy that replaces `Host`. @type {Record<string, string>} */
export const OWN_PAGE = { "Bookshop-Page-Host": location.host };

/**
 * The JSON that the shop answers with; nothing if it has nothing to say. `error` is there if it refuses, with a `message` for people and,
 * if the shop said it, a `code`.
 */
export async function ask(method, path, content) {
  const body = content && JSON.stringify(content);
  const headers = body ? { ...OWN_PAGE, "Content-Type": "application/json" } : OWN_PAGE;
  try {
    const response = await fetch(path, { method, headers, body });
    return response.status === 204 ? {} : await response.json();
  } catch {
    return { error: SILENCE };
  }
}

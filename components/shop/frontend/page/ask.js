// Sends requests to the shop and returns responses and failures in one shape.

/** The error for a missing or unreadable response. */
const SILENCE = { message: "The shop did not respond. Try again in a moment." };

/**
 * Marks a request as coming from the shop's page, even behind a proxy that rewrites `Host`.
 * @type {Record<string, string>}
 */
export const OWN_PAGE = { "Bookshop-Page-Host": location.host };

/**
 * Returns the JSON body of the response, or an empty object for 204. On failure, `error` holds a
 * human-readable `message` and, if the shop sent one, a `code`.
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

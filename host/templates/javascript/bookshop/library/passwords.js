// Password hashing, which the host computes outside `limits.cpu`.

import { attempt } from "./errors.js";
import { imported } from "./fakes.js";

const passwords = () => imported("bookshop:platform/passwords@0.1.0");

/**
 * Hashes a password with argon2id and a random salt.
 * @param {string} password
 * @returns {string}
 */
export function hash(password) {
  return attempt("passwords", () => passwords().hash(password));
}

/**
 * Returns whether a password matches an argon2, bcrypt, scrypt or PBKDF2 hash.
 * @param {string} password
 * @param {string} stored
 * @returns {boolean}
 */
export function verify(password, stored) {
  return attempt("passwords", () => passwords().verify(password, stored));
}

/**
 * Returns whether a hash is weaker than a new one. If so, hash the password again after a login.
 * @param {string} stored
 * @returns {boolean}
 */
export function needsRehash(stored) {
  return passwords().needsRehash(stored);
}

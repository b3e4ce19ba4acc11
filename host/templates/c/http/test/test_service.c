#include "bookshop/fake.h"
#include <stdio.h>
#include <string.h>

static int failed;

static void check(const char *method, const char *target, int status, const char *body) {
  const bs_reply *reply = bs_fake_request(method, target, NULL, NULL, 0);
  if (reply->status != status || strcmp(reply->body, body) != 0) {
    printf("%s %s: %d %s", method, target, reply->status, reply->body);
    failed = 1;
  }
}

int main(void) {
  check("GET", "/", 200, "Hello, world!\n");
  check("GET", "/Ann", 200, "Hello, Ann!\n");
  check("PUT", "/Ann", 405, "PUT is not allowed\n");
  puts(failed ? "failed" : "passed");
  return failed;
}

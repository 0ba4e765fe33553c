/* php_rules - the two settings of a PHP image that change what the app serves. */
#ifndef FLY_CLIENT_SOURCE_RUNTIME_PHP_RULES_H
#define FLY_CLIENT_SOURCE_RUNTIME_PHP_RULES_H

#include "client/source/detect/app.h"
#include "client/source/files/context.h"

#define SEARCHED_BYTES 1000000
#define SEARCHED_ENDINGS "csv|dat|json|txt|xml"
/* Apache refuses data files that match this, in any case. POSIX and PCRE read it alike. */
#define PASSWORD_HASH_PATTERN                                                                      \
    "[$]2[aby][$][0-9]{2}[$][^ ]{53}|[$]argon2id?[$]v=|"                                           \
    "passw(or)?d(_?hash)?[^a-z0-9]{1,8}(CDATA.)?[0-9a-f]{32}"
#define PASSWORD_HASH_ADVICE                                                                       \
    "to serve it, add an empty file beside it, with .public appended to its name"

/* Sets both in app->habits, and notes the files that they affect. flylight.toml decides first, then
 * the live release, and then the source. For an app without a PHP image, notes the unused keys. */
void php_rules_choose(struct app *app, const struct context *context);
/* `rule` is APP_SHORT_TAGS or APP_DENY_HASHES. */
bool php_rules_have(const struct app *app, const char *rule);

#endif

/* setup_notes - names the steps that an app's authors expect of whoever installs the app. */
#ifndef FLY_CLIENT_SOURCE_DETECT_SETUP_NOTES_H
#define FLY_CLIENT_SOURCE_DETECT_SETUP_NOTES_H

#include "client/source/detect/app.h"

/* A pattern for fnmatch with FNM_EXTMATCH. */
#define COMPOSE_FOR_PRODUCTION "?(docker-)compose[._-]prod?(uction).y?(a)ml"

/* Apache refuses data files that match this, in any case. POSIX and PCRE read it alike. */
#define PASSWORD_HASH_PATTERN                                                                      \
    "[$]2[aby][$][0-9]{2}[$][^ ]{53}|[$]argon2id?[$]v=|"                                           \
    "passw(or)?d(_?hash)?[^a-z0-9]{1,8}(CDATA.)?[0-9a-f]{32}"
#define PASSWORD_HASH_ADVICE                                                                       \
    "to serve it, add an empty file beside it, with .public appended to its name"

/* For a first deploy: notes an installer, samples of missing settings, and web server rules without
 * an effect. Call it before a Dockerfile is generated. */
void setup_notes_add(struct app *app, const char *folder);

#endif

/* setup_notes - names what a new app's files declare, and a deploy does not supply or apply. */
#ifndef FLY_CLIENT_SOURCE_DETECT_SETUP_NOTES_H
#define FLY_CLIENT_SOURCE_DETECT_SETUP_NOTES_H

#include "client/source/detect/app.h"

/* Apache refuses data files that match this, in any case. POSIX and PCRE read it alike. */
#define PASSWORD_HASH_PATTERN                                                                      \
    "[$]2[aby][$][0-9]{2}[$][^ ]{53}|[$]argon2id?[$]v=|"                                           \
    "passw(or)?d(_?hash)?[^a-z0-9]{1,8}(CDATA.)?[0-9a-f]{32}"
#define PASSWORD_HASH_ADVICE                                                                       \
    "to serve it, add an empty file beside it, with .public appended to its name"

/* For a first deploy. Call it before a Dockerfile is generated. */
void setup_notes_add(struct app *app, const char *folder);

#endif

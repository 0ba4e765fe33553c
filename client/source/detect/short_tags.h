/* short_tags - whether a PHP app needs "<?" to begin code, or needs it to be text. */
#ifndef FLY_CLIENT_SOURCE_DETECT_SHORT_TAGS_H
#define FLY_CLIENT_SOURCE_DETECT_SHORT_TAGS_H

#include "client/source/detect/app.h"

/* Whether the app's image turns short_open_tag on. */
bool short_tags_are_on(const char *folder);
/* Warns if the app has a short tag, but the setting must stay off. */
void short_tags_note(struct app *app, const char *folder);

#endif

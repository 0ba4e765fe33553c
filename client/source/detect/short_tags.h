/* short_tags - whether a PHP app needs "<?" to begin code, or needs it to be text. */
#ifndef FLY_CLIENT_SOURCE_DETECT_SHORT_TAGS_H
#define FLY_CLIENT_SOURCE_DETECT_SHORT_TAGS_H

#include "client/source/detect/app.h"

/* Whether a script begins with a short tag, and no included XML would break. */
bool short_tags_are_needed(const char *folder);
/* Whether 0.15.0 turned short tags on for these files. */
bool short_tags_were_detected(const char *folder);
/* For an image without short tags: warns if a script begins with one. */
void short_tags_note_off(struct app *app, const char *folder);

#endif

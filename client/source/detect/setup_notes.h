/* setup_notes - names what a new app's files declare, and a deploy does not supply or apply. */
#ifndef FLY_CLIENT_SOURCE_DETECT_SETUP_NOTES_H
#define FLY_CLIENT_SOURCE_DETECT_SETUP_NOTES_H

#include "client/source/detect/app.h"

/* For a first deploy. Call it before a Dockerfile is generated. */
void setup_notes_add(struct app *app, const char *folder);

#endif

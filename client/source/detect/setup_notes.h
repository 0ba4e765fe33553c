/* setup_notes - names the steps that an app's authors expect of whoever installs the app. */
#ifndef FLY_CLIENT_SOURCE_DETECT_SETUP_NOTES_H
#define FLY_CLIENT_SOURCE_DETECT_SETUP_NOTES_H

#include "client/source/detect/app.h"

/* For a first deploy: notes an installer, samples of missing settings, and web server rules without
 * an effect. Call it before a Dockerfile is generated. */
void setup_notes_add(struct app *app, const char *folder);

#endif

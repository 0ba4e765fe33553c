/*
 * python_serving - prepares the web server of a Python app for visitors behind the proxy.
 *
 * The servers' defaults suit a developer's computer, or an nginx on localhost that buffers
 * requests. This module changes only defaults, so the app's own settings win.
 */
#ifndef FLY_CLIENT_SOURCE_DETECT_PYTHON_SERVING_H
#define FLY_CLIENT_SOURCE_DETECT_PYTHON_SERVING_H

#include "client/source/detect/app.h"

/* Reserves the place of the build step that collects Django's static files. */
void python_add_collectstatic(struct app *app);
/* Writes that step, if the app has one. Its text depends on the app's habits. */
void python_write_collectstatic(struct app *app);
/* Adds a note for the first deploy if Flylight chooses the number of threads. */
void python_note_threads(struct app *app, const char *folder);
/* Sets app->serving if the app is a Python program that answers requests. */
void python_prepare_server(struct app *app, const char *folder);

#endif

/* data_note - tells a deploy's user that the app's data would not outlast the release. */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_DATA_NOTE_H
#define FLY_CLIENT_DEPLOY_BUILDER_DATA_NOTE_H

#include "client/source/detect/app.h"
#include "client/workload/launch_options.h"

/* Adds to app->notes. `previous` is the program of the release to replace; NULL: the app is new. */
void data_note_add(struct app *app, const char *folder, const struct launch_input *input,
                   const struct program *previous);

#endif

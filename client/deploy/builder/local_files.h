/* local_files - the directories and files of the user's computer that an upload leaves out. */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_LOCAL_FILES_H
#define FLY_CLIENT_DEPLOY_BUILDER_LOCAL_FILES_H

#include "client/source/detect/app.h"

/* Top-level names up to a NULL, valid until the next call: packages and build results, which the
 * build makes for itself, and an .npmrc that no build needs, because it may contain a token. */
const char *const *local_files_list(const struct app *app, const char *folder);

#endif

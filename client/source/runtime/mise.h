/* mise - the versions of runtimes that [tools] of mise.toml declares. */
#ifndef FLY_CLIENT_SOURCE_RUNTIME_MISE_H
#define FLY_CLIENT_SOURCE_RUNTIME_MISE_H

#include "client/source/detect/app.h"
#include "client/source/runtime/version.h"

/* Writes the declared version as a range, and returns the file's name. NULL: no version applies;
 * a declared one is then noted. */
const char *mise_find_version(struct app *app, const char *folder, enum app_language language,
                              char out[static VERSION_TEXT_SIZE]);
/* After the versions of all used runtimes are read: notes the file's other settings. */
void mise_note_unused(struct app *app, const char *folder,
                      const bool was_read[static APP_LANGUAGES]);

#endif

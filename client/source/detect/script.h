/* script - changes a start script that app_script or app_image_script has written. */
#ifndef FLY_CLIENT_SOURCE_DETECT_SCRIPT_H
#define FLY_CLIENT_SOURCE_DETECT_SCRIPT_H

#include "client/source/detect/app.h"

/* `earlier` is the script's start command, or "" if that is unknown. False: the start command was
 * not found, or the result is too long. */
bool app_script_replace_start(const char *script, const char *earlier, const char *start,
                              char out[static APP_SCRIPT_SIZE]);

#endif

/* local_data - warns about an app that keeps data in files which the next release would lack. */
#ifndef FLY_CLIENT_SOURCE_DETECT_LOCAL_DATA_H
#define FLY_CLIENT_SOURCE_DETECT_LOCAL_DATA_H

#include "client/source/detect/app.h"

struct local_data {
    const char *name;           /* of the app */
    const char *const *volumes; /* the paths of its volumes */
    size_t volume_count;
    bool has_database_url; /* a variable names a database server */
    bool first;            /* the app is new, so a mere sign of writing gets a note too */
};

/* Adds at most one note to app->notes. */
void local_data_note(struct app *app, const char *folder, const struct local_data *given);

#endif

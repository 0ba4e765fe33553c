/* needs - which language runtimes an app uses, and which versions its files ask for. */
#ifndef FLY_CLIENT_SOURCE_RUNTIME_NEEDS_H
#define FLY_CLIENT_SOURCE_RUNTIME_NEEDS_H

#include "client/source/detect/app.h"
#include "client/source/runtime/version.h"

struct runtime {
    const char *name;      /* for people: "Node.js" */
    const char *program;   /* as hosts report it, and as a release records it: "node" */
    const char *installer; /* the program that installs its packages on a host; NULL: none */
    const char *before;    /* its official image is `before`, a tag, and `after` */
    const char *after;
    const char *series[10];
};

/* By enum app_language; the row of APP_NO_LANGUAGE is empty. */
extern const struct runtime runtimes[APP_LANGUAGES];

/* Whether the app's build or one of its commands needs this runtime. */
bool runtime_is_used(const struct app *app, enum app_language language);
/* Reads the app's own files first, and then its lock files. Each version of the app's own that is
 * invalid, or that contradicts an earlier one, gets a note. */
void runtime_read_needs(struct app *app, const char *folder, enum app_language language,
                        struct version_needs *needs);

#endif

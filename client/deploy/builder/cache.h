/*
 * cache - keeps installed packages in ~/.cache/flylight/packages, under a hash of everything that
 * the installation reads. It is used only for apps whose installation reads no source files.
 */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_CACHE_H
#define FLY_CLIENT_DEPLOY_BUILDER_CACHE_H

#include "client/lib/scratch.h"
#include "client/source/detect/app.h"
#include "client/workload/variables.h"

enum { PACKAGE_CACHE_PATH_SIZE = SCRATCH_PATH_SIZE + 128 };

struct package_cache {
    char root[SCRATCH_PATH_SIZE];
    bool temporary;                      /* there is no cache directory: remove `root` afterwards */
    char entry[PACKAGE_CACHE_PATH_SIZE]; /* this app's packages */
    char fresh[PACKAGE_CACHE_PATH_SIZE]; /* a name for the directory that receives a build */
    char arch[FLY_ARCH_SIZE];            /* on which the packages were installed; "": unknown */
    bool hit;
};

/* Everything that an installation depends on. */
struct package_inputs {
    const struct app *app;
    const char *directory;
    const char *cluster;
    const char *arch; /* NULL: any */
    const struct variables *variables;
};

/* False: see errno. */
bool package_cache_open(struct package_cache *cache, const struct package_inputs *inputs);
/* Moves `fresh` to `entry`, unless a concurrent deploy was first. False: see errno. */
bool package_cache_store(struct package_cache *cache);
void package_cache_close(struct package_cache *cache);

#endif

#include "client/source/dockerfile/store.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/source/files/tool.h"
#include "proto/base/program.h"

#define SHARED_STORE "_shared" /* no image has this name */

/* Without root, Debian 12's buildah defaults to vfs, which copies the whole image for each step. */
static bool may_change_driver(void)
{
    const char *config = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    char path[PATH_MAX];

    if (config != NULL && config[0] != '\0') {
        (void)snprintf(path, sizeof path, "%s/containers/storage.conf", config);
    } else {
        (void)snprintf(path, sizeof path, "%s/.config/containers/storage.conf",
                       home != NULL ? home : "");
    }
    return geteuid() != 0 && getenv("STORAGE_DRIVER") == NULL &&
           getenv("CONTAINERS_STORAGE_CONF") == NULL && access(path, F_OK) != 0;
}

static bool read_directory(FILE *info, const char *name, char out[static PATH_MAX])
{
    if (fgets(out, PATH_MAX, info) == NULL) {
        return false;
    }
    const size_t size = strcspn(out, "\n");
    return out[0] == '/' &&
           (size_t)snprintf(out + size, PATH_MAX - size, "/flylight/%s", name) < PATH_MAX - size;
}

/* Places the store below the user's. */
static bool find_directories(struct build_store *store, const char *name, bool *copies)
{
    const char *const argv[] = {
        "buildah", "info", "--format",
        "{{.store.GraphDriverName}}\n{{.store.GraphRoot}}\n{{.store.RunRoot}}", NULL};
    FILE *info = tool_ask(argv);
    char driver[32] = "";

    if (info == NULL) {
        return false;
    }
    const bool found = fgets(driver, sizeof driver, info) != NULL &&
                       read_directory(info, name, store->root) &&
                       read_directory(info, name, store->run_root);
    (void)fclose(info);
    *copies = strcmp(driver, "vfs\n") == 0;
    return found;
}

/* A Dockerfile may build on such an image, which another store would lack. */
static bool user_has_images(void)
{
    static const char built[] = "localhost/flyrpc-";
    const char *const argv[] = {"buildah", "images", "--format", "{{.Name}}", NULL};
    FILE *list = tool_ask(argv);
    char line[1024];
    bool found = list == NULL;

    while (!found && fgets(line, sizeof line, list) != NULL) {
        found = strncmp(line, "localhost/", strlen("localhost/")) == 0 &&
                strncmp(line, built, strlen(built)) != 0;
    }
    if (list != NULL) {
        (void)fclose(list);
    }
    return found;
}

/* It needs Linux 5.11 or fuse-overlayfs, and a suitable file system. */
static bool overlay_works(const struct build_store *store)
{
    const char *const argv[] = {
        "buildah", "--root", store->root, "--runroot", store->run_root, "--storage-driver=overlay",
        "images",  NULL};
    FILE *output = tool_ask(argv);

    if (output != NULL) {
        (void)fclose(output);
    }
    return output != NULL;
}

enum fly_status build_store_choose(struct build_store *store, const char *name,
                                   struct fly_error *error)
{
    const bool may_change = may_change_driver();
    bool copies = false;

    *store = (struct build_store){.overlay = false};
    const bool found = (name != NULL || may_change) &&
                       find_directories(store, name != NULL ? name : SHARED_STORE, &copies);
    if (!found && name != NULL) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "buildah cannot open its image store: see `buildah info`");
    }
    if (found && may_change && copies) {
        const bool needed = name == NULL && user_has_images();
        store->overlay = !needed && overlay_works(store);
        if (!store->overlay) {
            fly_program_say("buildah stores a whole copy of the image for each step, because %s",
                            needed
                                ? "your own images are in a store with the driver vfs: choose "
                                  "overlay in ~/.config/containers/storage.conf"
                                : "the driver overlay does not work: apt install fuse-overlayfs");
        }
    }
    if (name == NULL && !store->overlay) {
        store->root[0] = '\0';
    }
    return FLY_OK;
}

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/fs/app_mounts.h"
#include "node/platform/runtime/keeper/fs/app_share.h"
#include "node/platform/runtime/keeper/oci/bundle.h"
#include "node/platform/runtime/keeper/private_net/name_files.h"
#include "proto/base/check.h"

/* What programs of the host's /usr look for in /etc, and what holds no secret. */
static const char *const etc_shared[] = {
    "/etc/alternatives", "/etc/ca-certificates", "/etc/ca-certificates.conf",
    "/etc/fonts",        "/etc/java-17-openjdk", "/etc/java-21-openjdk",
    "/etc/ld.so.cache",  "/etc/ld.so.conf",      "/etc/ld.so.conf.d",
    "/etc/localtime",    "/etc/magic",           "/etc/mime.types",
    "/etc/perl",         "/etc/protocols",       "/etc/python3",
    "/etc/services",     "/etc/ssl/certs",       "/etc/ssl/openssl.cnf",
    "/etc/timezone"};

static bool make_folder(const char *path)
{
    return mkdir(path, 0755) == 0 || errno == EEXIST;
}

static bool put_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");

    if (file == NULL) {
        return false;
    }
    bool ok = fputs(text, file) >= 0;
    return fclose(file) == 0 && ok;
}

static bool put_etc(const struct vm *vm)
{
    char name[128];

    (void)snprintf(name, sizeof name, "%s\n", vm->container.hostname);
    const struct {
        const char *path;
        const char *text;
    } files[] = {
        {"bundle/root/etc/hostname", name},
        {"bundle/root/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n"},
        {"bundle/root/etc/passwd", "root:x:0:0:root:/data:/bin/sh\n"
                                   "nobody:x:65534:65534:nobody:/nonexistent:/usr/sbin/nologin\n"},
        {"bundle/root/etc/group", "root:x:0:\nnogroup:x:65534:\n"},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        if (!put_file(files[i].path, files[i].text)) {
            return false;
        }
    }
    return name_files_write(vm);
}

/* The root: empty folders for the mounts, and links as Debian has them. */
static bool put_root(const struct vm *vm)
{
    static const char *const folders[] = {
        "bundle",          "bundle/root",     "bundle/root/app",     "bundle/root/data",
        "bundle/root/dev", "bundle/root/etc", "bundle/root/etc/ssl", "bundle/root/proc",
        "bundle/root/run", "bundle/root/sys", "bundle/root/tmp",     "bundle/root/usr",
        "bundle/root/var"};
    static const char *const links[][2] = {{"usr/bin", "bundle/root/bin"},
                                           {"usr/lib", "bundle/root/lib"},
                                           {"usr/lib64", "bundle/root/lib64"},
                                           {"usr/sbin", "bundle/root/sbin"},
                                           {"../tmp", "bundle/root/var/tmp"}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(folders); i++) {
        if (!make_folder(folders[i])) {
            return false;
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(links); i++) {
        if (symlink(links[i][0], links[i][1]) != 0 && errno != EEXIST) {
            return false;
        }
    }
    return put_etc(vm);
}

/* An empty file or folder for a mount: the VM's own users could not make it. False: the host has
 * nothing at `path`. */
static bool put_target(const char *path)
{
    char target[256];
    struct stat st;

    (void)snprintf(target, sizeof target, "bundle/root%s", path);
    return stat(path, &st) == 0 &&
           (S_ISDIR(st.st_mode) ? make_folder(target) : put_file(target, ""));
}

/* Folders for volumes, as far as they are ours to make: the runtime makes those of an image, of
 * /data and of /tmp, and says which one cannot be. */
static void put_volumes(const struct vm *vm)
{
    char target[PATH_MAX];

    for (size_t i = 0; i < json_array_size(vm->volumes); i++) {
        const char *path =
            json_string_value(json_object_get(json_array_get(vm->volumes, i), "path"));
        for (size_t end = 1; path[end - 1] != '\0'; end++) {
            (void)snprintf(target, sizeof target, "bundle/root%.*s", (int)end, path);
            if (path[end] == '/' || path[end] == '\0') {
                (void)make_folder(target);
            }
        }
    }
}

enum fly_status bundle_write(const struct vm *vm, const struct cgroup *cgroup, const json_t *access,
                             struct fly_error *error)
{
    const char *etc[FLY_ARRAY_COUNT(etc_shared) + 1] = {NULL};
    char folder[PATH_MAX];
    char init[PATH_MAX];
    char site[PATH_MAX];
    struct bundle_host host = {.folder = folder,
                               .init = init,
                               .site =
                                   child_find_beside("flysite", site, sizeof site) ? site : NULL,
                               .etc = etc,
                               .access = access,
                               .limits = cgroup->limits,
                               .cgroup = cgroup->path,
                               .v2 = cgroup->v2};
    size_t count = 0;

    if (!child_find_beside("flyinit", init, sizeof init)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "flyinit is missing: install it beside flykeeper");
    }
    if (getcwd(folder, sizeof folder) == NULL || !put_root(vm) ||
        !app_mounts_choose(vm, &host.private_home)) {
        return fly_error_set(error, FLY_UNAVAILABLE, "cannot write the bundle: %s",
                             strerror(errno));
    }
    host.shared_app = app_share_choose(vm);
    put_volumes(vm);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(etc_shared); i++) {
        if (put_target(etc_shared[i])) {
            etc[count++] = etc_shared[i];
        }
    }
    char *text = bundle_config(vm, &host);
    bool ok = put_file("bundle/config.json", text);
    free(text);
    return ok ? FLY_OK
              : fly_error_set(error, FLY_UNAVAILABLE, "cannot write the bundle: %s",
                              strerror(errno));
}

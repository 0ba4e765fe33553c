#include "client/deploy/builder/cache.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <fts.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/id.h"

enum { KEY_SIZE = 16, UNUSED_DAYS = 30, LINK_SIZE = PACKAGE_CACHE_PATH_SIZE + 8 };

static const char *const manifests[] = {
    "package.json", "package-lock.json", "npm-shrinkwrap.json", "pnpm-lock.yaml", "yarn.lock",
    ".npmrc",       "requirements.txt",  "pyproject.toml"};

static void hash_text(crypto_generichash_state *state, const char *text)
{
    (void)crypto_generichash_update(state, (const uint8_t *)text, strlen(text) + 1);
}

static void hash_file(crypto_generichash_state *state, const char *path, const char *name)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    uint8_t bytes[65536];
    struct stat info;

    if (fd >= 0 && fstat(fd, &info) == 0 && S_ISREG(info.st_mode)) {
        hash_text(state, name);
        (void)crypto_generichash_update(state, (const uint8_t *)&info.st_size, sizeof info.st_size);
        for (ssize_t size; (size = read(fd, bytes, sizeof bytes)) > 0;) {
            (void)crypto_generichash_update(state, bytes, (size_t)size);
        }
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

/* PIP_FIND_LINKS or PIP_CONSTRAINT can point pip at files in the app's directory. */
static void hash_pip_inputs(crypto_generichash_state *state, const char *directory)
{
    char *const paths[] = {(char *)(uintptr_t)directory, NULL};
    FTS *walk = fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, by_name);

    for (FTSENT *entry; walk != NULL && (entry = fts_read(walk)) != NULL;) {
        if (fnmatch("*.@(whl|tar.gz|zip|txt)", entry->fts_name, FNM_EXTMATCH) == 0) {
            hash_file(state, entry->fts_path, entry->fts_name);
        }
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
}

static void make_key(const struct package_inputs *inputs, char out[static 2 * KEY_SIZE + 1])
{
    char path[PACKAGE_CACHE_PATH_SIZE];
    crypto_generichash_state state;
    uint8_t key[KEY_SIZE];
    uint8_t sum[KEY_SIZE] = {0}; /* of the variables, whose order varies */
    bool pip_settings = false;

    for (size_t i = 0; i < inputs->variables->count; i++) {
        const Fly__V1__Variable *one = inputs->variables->list[i];
        if (one->secret || strncmp(one->name, "FLYLIGHT_", strlen("FLYLIGHT_")) != 0) {
            (void)crypto_generichash_init(&state, NULL, 0, sizeof key);
            hash_text(&state, one->name);
            hash_text(&state, one->value);
            (void)crypto_generichash_final(&state, key, sizeof key);
            sodium_add(sum, key, sizeof sum);
            pip_settings = pip_settings || (!one->secret && strncmp(one->name, "PIP_", 4) == 0);
        }
    }
    (void)crypto_generichash_init(&state, sum, sizeof sum, sizeof key);
    hash_text(&state, inputs->app->npm);
    hash_text(&state, inputs->app->pip);
    hash_text(&state, inputs->cluster);
    hash_text(&state, inputs->arch != NULL ? inputs->arch : "");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(manifests); i++) {
        (void)snprintf(path, sizeof path, "%s/%s", inputs->directory, manifests[i]);
        hash_file(&state, path, manifests[i]);
    }
    if (pip_settings) {
        hash_pip_inputs(&state, inputs->directory);
    }
    (void)crypto_generichash_final(&state, key, sizeof key);
    fly_hex_encode(key, sizeof key, out);
}

static bool make_directories(char *path)
{
    for (char *at = strchr(path + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        (void)mkdir(path, 0700);
        *at = '/';
    }
    return mkdir(path, 0700) == 0 || errno == EEXIST;
}

static bool find_root(struct package_cache *cache)
{
    const char *xdg = getenv("XDG_CACHE_HOME");
    const char *home = getenv("HOME");
    const bool given = xdg != NULL && xdg[0] == '/';

    if (given || (home != NULL && home[0] == '/')) {
        (void)snprintf(cache->root, sizeof cache->root, "%s%s/flylight/packages",
                       given ? xdg : home, given ? "" : "/.cache");
        if (make_directories(cache->root) && access(cache->root, W_OK) == 0) {
            return true;
        }
    }
    cache->temporary = scratch_folder(cache->root);
    return cache->temporary;
}

bool package_cache_open(struct package_cache *cache, const struct package_inputs *inputs)
{
    char key[2 * KEY_SIZE + 1];
    char link[LINK_SIZE];

    *cache = (struct package_cache){0};
    if (!find_root(cache)) {
        return false;
    }
    make_key(inputs, key);
    (void)snprintf(cache->entry, sizeof cache->entry, "%s/%s", cache->root, key);
    (void)snprintf(cache->fresh, sizeof cache->fresh, "%s/%s.%d", cache->root, key, (int)getpid());
    (void)snprintf(link, sizeof link, "%s.arch", cache->entry);
    cache->hit = !inputs->app->installs_own && inputs->app->build_npm[0] == '\0' &&
                 utimensat(AT_FDCWD, cache->entry, NULL, 0) == 0;
    if (cache->hit && utimensat(AT_FDCWD, link, NULL, AT_SYMLINK_NOFOLLOW) == 0 &&
        readlink(link, cache->arch, sizeof cache->arch - 1) < 0) {
        return false;
    }
    scratch_remove_old(cache->root, UNUSED_DAYS);
    return true;
}

bool package_cache_store(struct package_cache *cache)
{
    char link[LINK_SIZE];

    if (rename(cache->fresh, cache->entry) != 0) {
        return errno == ENOTEMPTY || errno == EEXIST;
    }
    (void)snprintf(link, sizeof link, "%s.arch", cache->entry);
    (void)unlink(link);
    return cache->arch[0] == '\0' || symlink(cache->arch, link) == 0;
}

void package_cache_close(struct package_cache *cache)
{
    scratch_remove(cache->temporary ? cache->root : cache->fresh);
}

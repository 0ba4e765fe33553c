/*
 * variables - the environment variables of programs, on their host (proto/model/env.h): stored as
 * they were sealed, and in the clear only below /run, for as long as their VM has a keeper.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/container/env_names.h"
#include "proto/model/env.h"

enum { NAME_SIZE = 2 * FLY_WORKLOAD_SIZE + sizeof ".env" };

static const char key_name[] = "env.key";
static const char clear_dir[] = "/run/flylight";

/* What is in the clear for a moment. */
struct opened {
    size_t size; /* of `bytes` */
    uint8_t *bytes;
    const Fly__V1__Workload *variables;
    _Alignas(16) uint8_t memory[]; /* the arena, then `bytes` */
};

static void forget(struct opened *o)
{
    explicit_bzero(o->memory, env_read_arena_size(o->size) + o->size);
    free(o);
}

/* NULL: `error` says why. */
static struct opened *open_box(const struct agent *a, struct fly_bytes box, struct fly_error *error)
{
    const bool fits = box.size >= ENV_SEAL_SIZE && box.size <= ENV_SEALED_MAX;
    const size_t size = fits ? box.size - ENV_SEAL_SIZE : 0;
    struct opened *o = malloc(sizeof *o + env_read_arena_size(size) + size);

    FLY_CHECK(o != NULL);
    struct fly_arena arena = fly_arena_over(o->memory, env_read_arena_size(size));
    o->size = size;
    o->bytes = o->memory + env_read_arena_size(size);
    if (!fits ||
        crypto_box_seal_open(o->bytes, box.data, box.size, a->env_key, a->env_secret) != 0) {
        (void)fly_error_set(error, FLY_UNAVAILABLE,
                            "the VM's environment variables are not encrypted for this host's key: "
                            "launch the VM again");
    } else if (env_read((struct fly_bytes){o->bytes, size}, &arena, &o->variables, error) ==
               FLY_OK) {
        return o;
    }
    forget(o);
    return NULL;
}

static void name_of(const struct fly_workload *digest, char out[static NAME_SIZE])
{
    fly_hex_encode(digest->bytes, sizeof digest->bytes, out);
    memcpy(out + NAME_SIZE - sizeof ".env", ".env", sizeof ".env");
}

/* As open_box. */
static struct opened *open_stored(const struct agent *a, const char *name, struct fly_error *error)
{
    char box[ENV_SEALED_MAX + 1];
    ssize_t size = 0;

    return folder_read(&a->workloads, name, box, sizeof box, &size, error) == FLY_OK
               ? open_box(a, (struct fly_bytes){(uint8_t *)box, size > 0 ? (size_t)size : 0}, error)
               : NULL;
}

enum fly_status variables_open(struct agent *a, const struct folder *state, struct fly_error *error)
{
    char secret[sizeof a->env_secret + 1];
    ssize_t size = 0;

    if (sodium_init() < 0) {
        return fly_error_set(error, FLY_INTERNAL, "libsodium has no source of randomness");
    }
    enum fly_status status = folder_read(state, key_name, secret, sizeof secret, &size, error);
    if (status == FLY_OK && size < 0) {
        size = sizeof a->env_secret;
        randombytes_buf(secret, (size_t)size);
        status = folder_write(state, key_name, secret, (size_t)size, error);
    }
    if (status == FLY_OK && size != sizeof a->env_secret) {
        status = fly_error_set(error, FLY_DATA_LOSS,
                               "%s/%s is not a valid key: remove the file and relaunch the VMs "
                               "that have environment variables",
                               state->dir, key_name);
    }
    if (status == FLY_OK) {
        memcpy(a->env_secret, secret, sizeof a->env_secret);
        (void)crypto_scalarmult_base(a->env_key, a->env_secret);
    }
    sodium_memzero(secret, sizeof secret);
    return status;
}

bool variables_have(const struct agent *a, const struct agent_upload *of, const char *name)
{
    struct fly_error error;
    struct opened *o = of->env.size > 0 ? open_box(a, of->env, &error) : NULL;
    bool found = false;

    if (o != NULL) {
        for (size_t i = 0; i < o->variables->n_env; i++) {
            found = found || strcmp(o->variables->env[i]->name, name) == 0;
        }
        forget(o);
    }
    return found;
}

enum fly_status variables_write(struct agent *a, const struct agent_upload *of,
                                struct fly_error *error)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *workload = NULL;
    struct fly_error missing;
    char name[NAME_SIZE];
    enum fly_status status = workload_check(of->bytes, &arena, &workload, NULL, error);

    name_of(&of->digest, name);
    if (status != FLY_OK || workload->env_commitment.len == 0) {
        return status;
    }
    struct opened *o = open_stored(a, name, &missing);
    if (o != NULL) { /* from an earlier try of the same launch */
        forget(o);
        (void)utimensat(a->workloads.fd, name, NULL, 0);
        return FLY_OK;
    }
    o = open_box(a, of->env, error);
    if (o == NULL) {
        return error->status;
    }
    forget(o);
    return folder_write(&a->workloads, name, (const char *)of->env.data, of->env.size, error);
}

bool variables_give(const struct agent *a, const struct fly_workload *digest,
                    const uint8_t key[static ENV_KEY_SIZE], uint8_t out[static ENV_SEALED_MAX],
                    size_t *size)
{
    char name[NAME_SIZE];
    struct fly_error error;

    name_of(digest, name);
    struct opened *o = open_stored(a, name, &error);
    if (o == NULL) {
        return false;
    }
    const bool sealed = crypto_box_seal(out, o->bytes, o->size, key) == 0;
    *size = o->size + ENV_SEAL_SIZE;
    forget(o);
    return sealed;
}

/* In memory, also where /run is a folder on a disk, as in containers. */
static bool make_clear_dir(void)
{
    struct statfs is;

    (void)mkdir(clear_dir, 0700);
    return statfs(clear_dir, &is) == 0 &&
           (is.f_type == TMPFS_MAGIC ||
            mount("tmpfs", clear_dir, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0700") == 0);
}

static bool put_file(const char *path, const Fly__V1__Workload *variables, uint32_t owner)
{
    (void)unlink(path);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0400);
    bool ok = fd >= 0 && fchown(fd, owner, owner) == 0;

    for (size_t i = 0; ok && i < variables->n_env; i++) {
        const Fly__V1__Variable *one = variables->env[i];
        ok = env_is_withheld(one->name) ||
             (dprintf(fd, "%s=%s", one->name, one->value) > 0 && write(fd, "", 1) == 1);
    }
    int kept = errno;
    if (fd >= 0) {
        (void)close(fd);
    }
    errno = kept;
    return ok;
}

/* With the folder's inode: another cluster on this host may have a VM of that id. */
static void find_path(const struct agent *a, const char *vm, char out[static VARIABLES_PATH_SIZE])
{
    struct stat vms;

    FLY_CHECK(fstat(a->vms.fd, &vms) == 0);
    (void)snprintf(out, VARIABLES_PATH_SIZE, "%s/%s-%llx", clear_dir, vm,
                   (unsigned long long)vms.st_ino);
}

void variables_remove(const struct agent *a, const char *vm)
{
    char path[VARIABLES_PATH_SIZE];

    find_path(a, vm, path);
    (void)unlink(path);
}

enum fly_status variables_place(struct agent *a, const struct fly_workload *digest, const char *vm,
                                uint32_t owner, char out[static VARIABLES_PATH_SIZE],
                                struct fly_error *error)
{
    char name[NAME_SIZE];
    enum fly_status status = FLY_OK;

    name_of(digest, name);
    struct opened *o = open_stored(a, name, error);
    if (o == NULL) {
        return error->status;
    }
    find_path(a, vm, out);
    if (!make_clear_dir() || !put_file(out, o->variables, owner)) {
        status = fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", out, strerror(errno));
    }
    forget(o);
    return status;
}

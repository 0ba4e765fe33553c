#include "node/loop/node_missing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/statedir/late_file.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

#define FILE_NAME "forgotten-members" /* the nodes' ids, one after the other */

/* Without the file, the node only reports too much. */
void forgotten_open(struct forgotten_members *f, const struct folder *folder)
{
    const size_t max = (PEERS_MEMBERS_MAX + 1) * sizeof(struct node_id);
    struct fly_error error;
    ssize_t size = -1;

    *f = (struct forgotten_members){.folder = folder, .ids = malloc(max)};
    FLY_CHECK(f->ids != NULL);
    if (folder_read(folder, FILE_NAME, (char *)f->ids, max, &size, &error) != FLY_OK) {
        fly_log_warn("member.forgotten_not_read", F_STR("error", error.text));
    } else if (size > 0) {
        f->count = (size_t)size / sizeof(struct node_id);
    }
}

void forgotten_close(struct forgotten_members *f)
{
    late_file_destroy(f->file);
    free(f->ids);
    *f = (struct forgotten_members){.count = 0};
}

static size_t index_of(const struct forgotten_members *f, const struct node_id *id)
{
    size_t at = 0;

    while (at < f->count && !node_id_equal(&f->ids[at], id)) {
        at++;
    }
    return at;
}

static void store(struct forgotten_members *f)
{
    const size_t size = f->count * sizeof f->ids[0];
    void *bytes = malloc(size + 1);

    FLY_CHECK(bytes != NULL);
    memcpy(bytes, f->ids, size);
    if (f->file == NULL) {
        f->file = late_file_create(f->folder, FILE_NAME);
    }
    late_file_put(f->file, bytes, size, ++f->version);
}

uint32_t forgotten_add(struct forgotten_members *f, const struct peers *peers, const char *name)
{
    uint32_t added = 0;

    for (uint32_t i = 0; f->ids != NULL && i < peers_count(peers) && f->count < PEERS_MEMBERS_MAX;
         i++) {
        const struct peers_member *p = peers_at(peers, i);
        if (strcmp(p->name, name) == 0 && index_of(f, &p->id) == f->count) {
            f->ids[f->count++] = p->id;
            added++;
        }
    }
    if (added > 0) {
        store(f);
    }
    return added;
}

void forgotten_drop(struct forgotten_members *f, const struct node_id *id)
{
    const size_t at = index_of(f, id);

    if (at < f->count) {
        f->ids[at] = f->ids[--f->count];
        store(f);
    }
}

/* A machine that was installed again has a new id and its old name. */
static bool is_listed(const struct directory *d, const struct peers_member *p)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct credential *c = &d->members[i].credential;
        if (node_id_equal(&c->id, &p->id) || strcmp(c->name, p->name) == 0) {
            return true;
        }
    }
    return false;
}

bool missing_is(const struct forgotten_members *f, const struct peers_member *p,
                const struct directory *d, struct key_store *keys)
{
    return !is_listed(d, p) && index_of(f, &p->id) == f->count && key_store_accepts(keys, &p->id);
}

static bool includes(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

size_t missing_names(const struct forgotten_members *f, const struct peers *peers,
                     const struct directory *d, struct key_store *keys, char **out)
{
    size_t count = 0;

    for (uint32_t i = 0; i < peers_count(peers); i++) {
        const struct peers_member *p = peers_at(peers, i);
        if (missing_is(f, p, d, keys) && !includes(out, count, p->name)) {
            out[count++] = (char *)(uintptr_t)p->name;
        }
    }
    return count;
}

void missing_text(const struct forgotten_members *f, const struct peers *peers,
                  const struct directory *d, struct key_store *keys,
                  char out[static MISSING_TEXT_SIZE])
{
    char **names = (char **)calloc((size_t)peers_count(peers) + 1, sizeof *names);

    FLY_CHECK(names != NULL);
    const size_t count = missing_names(f, peers, d, keys, names);
    out[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        const size_t used = strlen(out);
        (void)snprintf(out + used, MISSING_TEXT_SIZE - used, "%s%s", i > 0 ? ", " : "", names[i]);
    }
    free((void *)names);
}

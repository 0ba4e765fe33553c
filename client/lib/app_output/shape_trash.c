#include "client/lib/app_output/shape_trash.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "client/lib/output/shape_reply.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

const char *shape_trash_kind(Fly__V1__TrashKind kind)
{
    static const char *const names[] = {"unknown", "volume", "app", "files", "database", "written"};

    if (kind == FLY__V1__TRASH_KIND__TRASH_KIND_SNAPSHOT) {
        return "snapshot";
    }
    return names[(size_t)kind < FLY_ARRAY_COUNT(names) ? kind : 0];
}

static json_t *shape_entry(const Fly__V1__TrashEntry *e)
{
    return json_pack("{s:o,s:s,s:o,s:o,s:o,s:I,s:o,s:o,s:o,s:[]}", "id", shape_text(e->id), "kind",
                     shape_trash_kind(e->kind), "name", shape_text(e->name), "user",
                     shape_text(e->subject), "detail", shape_text(e->detail), "bytes",
                     (json_int_t)e->bytes, "deleted_at", shape_time_or_null(e->deleted_ms),
                     "expires_at", shape_time_or_null(e->expires_ms), "evicted_at",
                     shape_time_or_null(e->evicted_ms), "machines");
}

/* The copies of an entry are adjacent, and those that still have their data come first. */
static int newest_first(const void *x, const void *y)
{
    const Fly__V1__TrashEntry *a = *(const Fly__V1__TrashEntry *const *)x;
    const Fly__V1__TrashEntry *b = *(const Fly__V1__TrashEntry *const *)y;
    int order = (a->deleted_ms < b->deleted_ms) - (a->deleted_ms > b->deleted_ms);

    order = order != 0 ? order : strcmp(a->id, b->id);
    order = order != 0 ? order : (a->evicted_ms != 0) - (b->evicted_ms != 0);
    return order != 0 ? order : strcmp(a->machine, b->machine);
}

json_t *shape_trash_entries(const Fly__V1__TrashReply *reply, bool evicted)
{
    const Fly__V1__TrashEntry **sorted =
        (const Fly__V1__TrashEntry **)calloc(reply->n_entries + 1, sizeof(void *));
    json_t *list = json_array();
    json_t *machines = NULL; /* of the current id; NULL: it is not listed */

    FLY_CHECK(sorted != NULL && list != NULL);
    for (size_t i = 0; i < reply->n_entries; i++) {
        sorted[i] = reply->entries[i];
    }
    qsort((void *)sorted, reply->n_entries, sizeof(void *), newest_first);
    for (size_t i = 0; i < reply->n_entries; i++) {
        const Fly__V1__TrashEntry *e = sorted[i];
        const bool wanted = (e->evicted_ms != 0) == evicted;
        if (i == 0 || strcmp(e->id, sorted[i - 1]->id) != 0) {
            json_t *element = wanted ? shape_entry(e) : NULL;
            machines = json_object_get(element, "machines");
            (void)json_array_append_new(list, element);
        }
        if (wanted && machines != NULL) {
            (void)json_array_append_new(machines, shape_text(e->machine));
        }
    }
    free((void *)sorted);
    return list;
}

json_t *shape_trash(const ProtobufCMessage *message)
{
    const Fly__V1__TrashReply *reply = (const Fly__V1__TrashReply *)message;
    json_t *unreachable = json_array();

    for (size_t i = 0; i < reply->n_unreachable; i++) {
        (void)json_array_append_new(unreachable, shape_text(reply->unreachable[i]));
    }
    return json_pack("{s:o,s:o,s:o,s:o,s:[]}", "entries", shape_trash_entries(reply, false),
                     "evicted", shape_trash_entries(reply, true), "unreachable", unreachable,
                     "absent", shape_absent_peers(reply->absent, reply->n_absent), "outdated");
}

static json_t *shape_directory(const Fly__V1__WrittenDirectory *directory)
{
    json_t *names = json_array();

    for (size_t i = 0; i < directory->n_names; i++) {
        (void)json_array_append_new(names, shape_text(directory->names[i]));
    }
    return json_pack("{s:o,s:I,s:I,s:o}", "path", shape_text(directory->path), "bytes",
                     (json_int_t)directory->bytes, "files", (json_int_t)directory->file_count,
                     "names", names);
}

json_t *shape_written(const Fly__V1__TrashReply *reply)
{
    json_t *list = json_array();
    const char *previous = "";

    for (size_t i = 0; reply != NULL && i < reply->n_entries; i++) {
        const Fly__V1__WrittenFiles *files = reply->entries[i]->written;
        if (files == NULL || files->n_directories == 0 || strcmp(files->vm, previous) == 0) {
            continue;
        }
        json_t *directories = json_array();
        for (size_t k = 0; k < files->n_directories; k++) {
            (void)json_array_append_new(directories, shape_directory(files->directories[k]));
        }
        (void)json_array_append_new(
            list, json_pack("{s:o,s:o,s:o,s:o,s:I}", "vm", shape_text(files->vm), "process",
                            files->process[0] != '\0' ? shape_text(files->process) : json_null(),
                            "trash_id", shape_text(reply->entries[i]->id), "directories",
                            directories, "omitted", (json_int_t)files->omitted));
        previous = files->vm;
    }
    return list;
}

json_t *shape_written_reply(const ProtobufCMessage *message)
{
    const Fly__V1__TrashReply *reply = (const Fly__V1__TrashReply *)message;
    json_t *unreachable = json_array();

    for (size_t i = 0; i < reply->n_unreachable; i++) {
        (void)json_array_append_new(unreachable, shape_text(reply->unreachable[i]));
    }
    return json_pack("{s:o,s:o}", "written_files", shape_written(reply), "unreachable",
                     unreachable);
}

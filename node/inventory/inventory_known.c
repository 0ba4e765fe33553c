#include "node/inventory/inventory_known.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/inventory/inventory.h"
#include "node/statedir/folder.h"
#include "proto/auth/cluster.h"
#include "proto/base/append.h"
#include "proto/base/id.h"

static const char file_name[] = "machines";
static const char head[] = "flylight-machines-1\n";

enum {
    FILE_SIZE_MAX = 32 << 20,
    LINE_SIZE_MAX = 256,
    LINES_MAX = 2 * INVENTORY_MACHINES_MAX, /* of the inventory, and what the slice has besides */
};

/* One line without its end. False: none of ours, or no memory. */
static bool take_line(char *line, struct inventory_known *out)
{
    char *rest = NULL;
    const char *kind = strtok_r(line, " ", &rest);
    const char *name = strtok_r(NULL, " ", &rest);
    const char *region = strtok_r(NULL, " ", &rest);
    const char *address = strtok_r(NULL, " ", &rest);

    if (kind == NULL || name == NULL || !fly_name_ok(name) || strtok_r(NULL, " ", &rest) != NULL) {
        return false;
    }
    if (strcmp(kind, "host") == 0) {
        return region != NULL && fly_name_ok(region) && address == NULL &&
               inventory_known_add(out, name, "", region);
    }
    return strcmp(kind, "at") == 0 && address != NULL && strlen(region) < 16 &&
           strlen(address) < 128 && inventory_known_add(out, name, region, address);
}

enum fly_status inventory_known_decode(struct fly_bytes text, struct inventory_known *out,
                                       struct fly_error *error)
{
    size_t at = sizeof head - 1;
    char line[LINE_SIZE_MAX];
    bool good = text.size >= at && memcmp(text.data, head, at) == 0;

    *out = (struct inventory_known){.there = true};
    while (good && at < text.size) {
        const uint8_t *end = memchr(text.data + at, '\n', text.size - at);
        size_t size = end != NULL ? (size_t)(end - (text.data + at)) : sizeof line;
        good = size < sizeof line && out->count < LINES_MAX &&
               memchr(text.data + at, '\0', size) == NULL;
        if (good) {
            memcpy(line, text.data + at, size);
            line[size] = '\0';
            good = take_line(line, out);
        }
        at += size + 1;
    }
    if (!good) {
        inventory_known_fini(out);
        return fly_error_set(error, FLY_DATA_LOSS, "not a machine list that this version can read");
    }
    return FLY_OK;
}

enum fly_status inventory_known_read(const char *dir, struct inventory_known *out,
                                     struct fly_error *error)
{
    struct folder folder = folder_part(dir);
    struct cluster_record record = {.root_tag = 0};
    enum fly_status status = FLY_OK;
    ssize_t size = -1;

    *out = (struct inventory_known){0};
    if (folder.fd < 0) {
        return FLY_OK;
    }
    char *text = malloc(FILE_SIZE_MAX); /* pages come when they are touched */
    if (text == NULL) {
        folder_close(&folder);
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "out of memory");
    }
    if (folder_read(&folder, CLUSTER_RECORD_FILE, text, CLUSTER_FILE_MAX, &size, error) == FLY_OK &&
        size >= 0) {
        (void)cluster_record_decode(text, (size_t)size, &record, error);
    }
    status = folder_read(&folder, file_name, text, FILE_SIZE_MAX, &size, error);
    if (status == FLY_OK && size >= 0) {
        status = inventory_known_decode(
            (struct fly_bytes){.data = (const uint8_t *)text, .size = (size_t)size}, out, error);
    }
    out->root_tag = record.root_tag;
    free(text);
    folder_close(&folder);
    return status;
}

static bool same(const struct inventory_known *a, const struct inventory_known *b)
{
    return a->there && a->count == b->count &&
           (a->count == 0 || memcmp(a->machines, b->machines, a->count * sizeof *a->machines) == 0);
}

char *inventory_known_encode(const struct inventory_known *known, size_t *size)
{
    size_t used = sizeof head - 1;
    const size_t max = used + known->count * LINE_SIZE_MAX + 1;
    char *text = malloc(max);

    if (text == NULL) {
        return NULL;
    }
    memcpy(text, head, used);
    for (size_t i = 0; i < known->count; i++) {
        const struct inventory_known_machine *m = &known->machines[i];
        bool host = m->region[0] == '\0';
        fly_text_append(text, max, &used, "%s %s %s%s%s\n", host ? "host" : "at", m->name,
                        m->region, host ? "" : " ", m->address);
    }
    *size = used;
    return text;
}

enum fly_status inventory_known_write(const char *dir, const struct inventory_known *before,
                                      const struct inventory_known *known, struct fly_error *error)
{
    size_t size = 0;

    if (same(before, known)) {
        return FLY_OK;
    }
    char *text = inventory_known_encode(known, &size);
    if (text == NULL) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "out of memory");
    }
    struct folder folder = folder_part(dir);
    enum fly_status status = folder.fd < 0
                                 ? fly_error_set(error, FLY_UNAVAILABLE, "%s: cannot open", dir)
                                 : folder_write(&folder, file_name, text, size, error);
    folder_close(&folder);
    free(text);
    return status;
}

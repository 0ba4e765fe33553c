#include "proto/model/archive.h"

#include <string.h>

#include "proto/base/check.h"

size_t archive_put(enum archive_kind kind, const char *name, uint64_t size,
                   uint8_t out[static ARCHIVE_HEAD_SIZE + ARCHIVE_NAME_MAX])
{
    struct fly_writer w = fly_writer_over(out, ARCHIVE_HEAD_SIZE + ARCHIVE_NAME_MAX);
    size_t name_size = strlen(name);

    fly_put_u8(&w, (uint8_t)kind);
    fly_put_u8(&w, (uint8_t)name_size);
    fly_put_u64(&w, size);
    fly_put_bytes(&w, name, name_size);
    FLY_CHECK(!w.failed);
    return w.size;
}

bool archive_link_ok(const char *target, uint32_t depth)
{
    if (strncmp(target, "/usr/", 5) == 0) {
        return strstr(target, "/..") == NULL;
    }
    if (target[0] == '\0' || target[0] == '/') {
        return false;
    }
    for (size_t size = 0; *target != '\0'; target += size + (target[size] == '/')) {
        size = strcspn(target, "/");
        if (size == 2 && memcmp(target, "..", 2) == 0) {
            if (depth == 0) {
                return false;
            }
            depth--;
        } else if (size > 1 || (size == 1 && target[0] != '.')) {
            depth++;
        }
    }
    return true;
}

static enum archive_step wrong(struct fly_error *error, const char *text)
{
    (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "the directory archive %s", text);
    return ARCHIVE_WRONG;
}

static bool name_ok(const char *name, size_t size)
{
    return size > 0 && strlen(name) == size && strchr(name, '/') == NULL &&
           strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

/* What is wrong with a head; NULL: nothing. */
static const char *judge(const struct archive_reader *r, size_t name_size, uint64_t size)
{
    switch (r->kind) {
    case ARCHIVE_UP:
        return name_size != 0 || size != 0 ? "has a malformed end-of-directory entry" : NULL;
    case ARCHIVE_FOLDER:
        return size != 0                       ? "has a directory entry with a nonzero size"
               : r->depth == ARCHIVE_DEPTH_MAX ? "has directories that are nested too deeply"
                                               : NULL;
    case ARCHIVE_LINK:
        return size == 0 || size > ARCHIVE_TARGET_MAX
                   ? "has a symbolic link whose target is too long"
                   : NULL;
    case ARCHIVE_FILE:
    case ARCHIVE_PROGRAM:
        return size > ARCHIVE_SIZE_MAX ? "has a file that is too large" : NULL;
    default:
        return "has an entry of an unknown kind";
    }
}

/* Takes bytes until there are `size` of the entry. */
static bool fill(struct archive_reader *r, struct fly_bytes *in, size_t size)
{
    size_t part = size - r->size < in->size ? size - r->size : in->size;

    if (part > 0) {
        memcpy(r->entry + r->size, in->data, part);
        r->size += part;
        *in = (struct fly_bytes){in->data + part, in->size - part};
    }
    return r->size == size;
}

static enum archive_step take_entry(struct archive_reader *r, struct fly_bytes *in,
                                    struct fly_error *error)
{
    if (r->size < ARCHIVE_HEAD_SIZE && !fill(r, in, ARCHIVE_HEAD_SIZE)) {
        return ARCHIVE_MORE;
    }
    const size_t name_size = r->entry[1];
    const uint64_t size = fly_load_u64(r->entry + 2);
    r->kind = (enum archive_kind)r->entry[0];
    const char *why = judge(r, name_size, size);
    if (why != NULL) {
        return wrong(error, why);
    }
    const size_t target_size = r->kind == ARCHIVE_LINK ? size : 0;
    if (!fill(r, in, ARCHIVE_HEAD_SIZE + name_size + target_size)) {
        return ARCHIVE_MORE;
    }
    memcpy(r->name_text, r->entry + ARCHIVE_HEAD_SIZE, name_size);
    r->name_text[name_size] = '\0';
    memcpy(r->target_text, r->entry + ARCHIVE_HEAD_SIZE + name_size, target_size);
    r->target_text[target_size] = '\0';
    if (r->kind != ARCHIVE_UP && !name_ok(r->name_text, name_size)) {
        return wrong(error, "has an invalid file name");
    }
    if (r->kind == ARCHIVE_LINK &&
        (strlen(r->target_text) != target_size || !archive_link_ok(r->target_text, r->depth))) {
        return wrong(error, "has a symbolic link that points outside the directory");
    }
    if (++r->entries > 2 * ARCHIVE_ENTRIES_MAX) { /* each folder has two */
        return wrong(error, "has too many files");
    }
    r->ended = r->kind == ARCHIVE_UP && r->depth == 0;
    r->depth += r->kind == ARCHIVE_FOLDER;
    r->depth -= r->kind == ARCHIVE_UP && !r->ended;
    r->left = r->kind == ARCHIVE_FILE || r->kind == ARCHIVE_PROGRAM ? size : 0;
    r->name = r->name_text;
    r->target = r->target_text;
    r->size = 0;
    return ARCHIVE_ENTRY;
}

enum archive_step archive_next(struct archive_reader *r, struct fly_bytes *in,
                               struct fly_error *error)
{
    if (in->size == 0) {
        return ARCHIVE_MORE;
    }
    if (r->ended) {
        return wrong(error, "has trailing data");
    }
    if (r->left == 0) {
        return take_entry(r, in, error);
    }
    size_t part = r->left < in->size ? (size_t)r->left : in->size;
    r->data = (struct fly_bytes){in->data, part};
    r->left -= part;
    *in = (struct fly_bytes){in->data + part, in->size - part};
    return ARCHIVE_DATA;
}

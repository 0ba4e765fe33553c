#include "node/cluster_file/content.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/machines_file_nodes.pb-c.h"
#include "node/cluster_file/authors.h"
#include "node/cluster_file/row.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/care.h"

static bool read_row(const Fly__V1__MachineRow *m, struct inventory_machine *row)
{
    row->cores = m->cores - m->cores_allocated;
    row->cores_reserved = m->cores_allocated;
    row->memory_bytes = m->memory_bytes - m->memory_allocated_bytes;
    row->memory_reserved_bytes = m->memory_allocated_bytes;
    row->cordoned = m->unavailable;
    row->clean_s = m->clean_s;
    return m->cores > m->cores_allocated && m->memory_bytes > m->memory_allocated_bytes &&
           m->clean_s <= CARE_CLEAN_MAX_S && fly_name_ok(m->name) &&
           fly_copy_string(row->name, sizeof row->name, m->name) &&
           fly_copy_string(row->region, sizeof row->region, m->region) &&
           fly_copy_string(row->address, sizeof row->address, m->address) &&
           fly_copy_string(row->labels, sizeof row->labels, m->labels) &&
           fly_copy_string(row->teams, sizeof row->teams, m->teams) &&
           fly_copy_string(row->devices, sizeof row->devices, m->devices);
}

static struct file_content *allocate(size_t packed_size)
{
    struct file_content *content = calloc(1, sizeof *content + packed_size);

    FLY_CHECK(content != NULL);
    content->packed = (ProtobufCBinaryData){packed_size, (uint8_t *)(content + 1)};
    return content;
}

static void set_digest(struct file_content *content)
{
    (void)crypto_generichash(content->digest.bytes, FILE_DIGEST_SIZE, content->packed.data,
                             content->packed.len, NULL, 0);
}

struct file_content *file_content_pack(struct inventory *inventory, struct row_authors authors)
{
    Fly__V1__FileRows all = FLY__V1__FILE_ROWS__INIT;
    struct pool pool = {0};

    all.n_rows = inventory->machine_count;
    all.rows = (Fly__V1__MachineRow **)pool_take(&pool, all.n_rows + 1, sizeof(void *));
    for (size_t i = 0; i < all.n_rows; i++) {
        inventory->machines[i].line = 0;
        all.rows[i] = file_row_message(&inventory->machines[i], &pool);
    }
    file_authors_put(&authors, &all, &pool);
    struct file_content *content = allocate(fly__v1__file_rows__get_packed_size(&all));
    (void)fly__v1__file_rows__pack(&all, content->packed.data);
    set_digest(content);
    content->authors = authors;
    content->rows = inventory->machines;
    content->count = inventory->machine_count;
    inventory->machines = NULL;
    inventory->machine_count = 0;
    pool_free(&pool);
    return content;
}

struct file_content *file_content_unpack(ProtobufCBinaryData packed)
{
    Fly__V1__FileRows *all = fly__v1__file_rows__unpack(NULL, packed.len, packed.data);
    struct file_content *content = allocate(packed.len);
    bool valid = all != NULL && all->n_rows > 0 && all->n_rows <= INVENTORY_MACHINES_MAX;

    if (valid) {
        memcpy(content->packed.data, packed.data, packed.len);
        set_digest(content);
        content->authors = file_authors_get(all);
        content->count = all->n_rows;
        content->rows = calloc(content->count, sizeof *content->rows);
        FLY_CHECK(content->rows != NULL);
    }
    for (size_t i = 0; valid && i < content->count; i++) {
        valid = read_row(all->rows[i], &content->rows[i]) &&
                (i == 0 || strcmp(all->rows[i - 1]->name, all->rows[i]->name) < 0);
    }
    message_free(all);
    if (!valid) {
        file_content_free(content);
        return NULL;
    }
    return content;
}

void file_content_free(struct file_content *content)
{
    if (content != NULL) {
        free(content->authors.all);
        free(content->rows);
        free(content);
    }
}

const struct file_content *file_content_find(const struct file_content *list,
                                             const struct file_digest *digest)
{
    while (list != NULL && !file_digest_equal(&list->digest, digest)) {
        list = list->next;
    }
    return list;
}

#include "node/platform/net/proxy/known_edges.h"

#include <stdlib.h>
#include <string.h>

#include "node/statedir/x509.h"
#include "proto/base/check.h"

struct known_edge {
    struct node_id id;
    char common_name[X509_NAME_TEXT_SIZE];
};

static void add(struct known_edges *edges, const struct known_edge *edge)
{
    for (size_t i = 0; i < edges->count; i++) {
        if (node_id_equal(&edges->list[i].id, &edge->id) &&
            strcmp(edges->list[i].common_name, edge->common_name) == 0) {
            return;
        }
    }
    edges->list = reallocarray(edges->list, edges->count + 1, sizeof *edge);
    FLY_CHECK(edges->list != NULL);
    edges->list[edges->count++] = *edge;
}

void known_edges_read_line(struct known_edges *edges, const char *line)
{
    struct known_edge edge;
    char id[NODE_ID_TEXT_SIZE];

    _Static_assert(sizeof edge.common_name == 64 && sizeof id == 33, "the widths of the format");
    if (sscanf(line, KNOWN_EDGES_PREFIX "%63s %32s", edge.common_name, id) == 2 &&
        node_id_parse(id, &edge.id)) {
        add(edges, &edge);
    }
}

void known_edges_update(struct known_edges *edges, const struct directory *directory,
                        struct revocation_source revocations)
{
    size_t kept = 0;

    for (uint32_t i = 0; i < directory->member_count; i++) {
        const struct credential *credential = &directory->members[i].credential;
        struct known_edge edge = {.id = credential->id};
        x509_node_name(credential->tls_hash, edge.common_name);
        add(edges, &edge);
    }
    for (size_t i = 0; i < edges->count; i++) {
        if (!revocations.refuses(revocations.user, &edges->list[i].id)) {
            edges->list[kept++] = edges->list[i];
        }
    }
    edges->count = kept;
}

void known_edges_write(const struct known_edges *edges, FILE *map)
{
    char id[NODE_ID_TEXT_SIZE];

    (void)fputs(KNOWN_EDGES_LISTED " yes\n", map);
    for (size_t i = 0; i < edges->count; i++) {
        node_id_format(&edges->list[i].id, id);
        (void)fprintf(map, KNOWN_EDGES_PREFIX "%s %s\n", edges->list[i].common_name, id);
    }
}

void known_edges_fini(struct known_edges *edges)
{
    free(edges->list);
    *edges = (struct known_edges){.count = 0};
}

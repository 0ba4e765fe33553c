#include "node/cluster/managed_etcd/council_name.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { DIGITS = 2 * COUNCIL_NODE_BYTES };

void council_name(const struct node_id *node, uint32_t seat, char out[static COUNCIL_NAME_SIZE])
{
    char id[NODE_ID_TEXT_SIZE];

    node_id_format(node, id);
    (void)snprintf(out, COUNCIL_NAME_SIZE, "%.16s-%" PRIx32, id, seat);
}

bool council_name_read(const char *name, struct node_id *node, uint32_t *seat)
{
    char id[NODE_ID_TEXT_SIZE];
    char again[COUNCIL_NAME_SIZE];

    memset(id, '0', sizeof id - 1);
    id[sizeof id - 1] = '\0';
    if (strlen(name) <= DIGITS || sscanf(name + DIGITS, "-%" SCNx32, seat) != 1 || *seat == 0) {
        return false;
    }
    memcpy(id, name, DIGITS);
    if (!node_id_parse(id, node)) {
        return false;
    }
    council_name(node, *seat, again);
    return strcmp(name, again) == 0;
}

#include "client/machines/node_name.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum { STEM_MAX = 48 };

bool node_name_is_taken(const Fly__V1__MembersReply *all, const char *name)
{
    for (size_t i = 0; all != NULL && i < all->n_members + all->n_missing; i++) {
        const char *other =
            i < all->n_members ? all->members[i]->name : all->missing[i - all->n_members];
        if (strcmp(other, name) == 0) {
            return true;
        }
    }
    return false;
}

void node_name_choose(const Fly__V1__MembersReply *all, const char *hostname,
                      char out[static NODE_NAME_TEXT_SIZE])
{
    char stem[STEM_MAX + 1] = "";
    size_t size = 0;

    for (const char *at = hostname; *at != '\0' && *at != '.' && size < STEM_MAX; at++) {
        if (isalnum((unsigned char)*at) && (unsigned char)*at < 0x80) {
            stem[size++] = (char)tolower((unsigned char)*at);
        } else if (size > 0 && stem[size - 1] != '-') {
            stem[size++] = '-';
        }
    }
    stem[size > 0 && stem[size - 1] == '-' ? size - 1 : size] = '\0';
    const char *base = stem[0] == '\0' || strcmp(stem, "localhost") == 0 ? "node" : stem;
    (void)snprintf(out, NODE_NAME_TEXT_SIZE, "%s", base);
    for (unsigned number = 2; node_name_is_taken(all, out); number++) {
        (void)snprintf(out, NODE_NAME_TEXT_SIZE, "%s-%u", base, number);
    }
}

/*
 * machine_search - the one rule for what people type into a search for machines.
 *
 * Spaces or commas separate the words, and a machine must match all of them. A word with "=" that
 * is a valid condition counts as one. Any other word may be in the machine's name, labels, address,
 * devices or region, or in the owner or the name of a reservation or a booking on it.
 */
#ifndef FLY_DASH_API_MACHINE_SEARCH_H
#define FLY_DASH_API_MACHINE_SEARCH_H

#include "client/lib/holders.h"
#include "dash/core/picture.h"

enum { MACHINE_SEARCH_SIZE = 256 };

struct machine_search {
    char where[FLY_WHERE_SIZE];
    char words[MACHINE_SEARCH_SIZE]; /* each ends with a NUL */
    size_t word_count;
    struct holders holders; /* the caller finishes them */
};

/* `text` has fewer than MACHINE_SEARCH_SIZE bytes. An empty one matches every machine. */
void machine_search_parse(struct machine_search *search, const char *text);
/* Fetches the reservations and bookings, if a word may mean one. It blocks. */
void machine_search_fetch(struct machine_search *search, struct session *session);
bool machine_search_matches(const struct machine_search *search, const struct picture *picture,
                            uint32_t index, const struct picture_machine *machine);

#endif

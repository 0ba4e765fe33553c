/*
 * reservation_word - the further meanings of a word that is not the name of a living VM of the
 * caller: a machine on which the caller has a reservation, and a reservation that has ended.
 */
#ifndef FLY_CLIENT_CLI_RESERVATION_WORD_H
#define FLY_CLIENT_CLI_RESERVATION_WORD_H

#include "client/cli/vm_search.h"
#include "client/lib/output/holding.h"

/* The reservations on a machine. */
struct machine_word {
    const char *machine;
    const char *caller;
    bool takes_visits; /* without a reservation of its own, those count of which it is a guest */
    uint32_t own_count;
    char own[VMID_TEXT_SIZE];      /* the id of one of the caller's */
    char own_list[RPC_TEXT_SIZE];  /* "ID (NAME), ID (NAME)" */
    char other[HOLDING_TEXT_SIZE]; /* describes one of another user; empty: there is none */
};

/* Fills `word`, which has its first three members. `listing` says whether that may be incomplete.
 */
enum fly_status machine_word_look(struct command *command, struct machine_word *word,
                                  struct vm_search *listing, struct failure *failure);
/* The id of a reservation with this name. `owner` "": anybody's. False: none is known. */
bool named_word_find(struct command *command, const char *word, const char *owner,
                     char id[static VMID_TEXT_SIZE]);
/* Likewise of a booking that has not started, with this name or on the machine of this name. */
bool booked_word_find(struct command *command, const char *word, const char *owner,
                      char id[static VMID_TEXT_SIZE]);
/* Whether a machine has this name. False if the edge does not answer soon. */
bool machine_word_exists(struct command *command, const char *name);
/* The reservation with this name that has ended last, the caller's own first. Failing that, the
 * caller's last one on the machine of this name. False: there is none, or nobody answers. */
bool ended_word_find(struct command *command, const char *word, const char *caller,
                     char id[static VMID_TEXT_SIZE]);

#endif

/*
 * names - the VMs of the whole cluster in which something runs, by their names.
 *
 * A name belongs to one user: to the owner of the oldest living VM that has it and a port (by the
 * time of its creation, then by its id). One that has been starting or restarting since its
 * creation has it too, since its port may still come. All VMs of that user with the name are its
 * copies. Every node finds the same in its own table, and asks nobody.
 *
 * Events of the slices keep the table; a list of a slice's VMs fills it where events alone would
 * leave gaps, and may come in pages while further events arrive: of each VM the latest word counts.
 * Memory is one block that the caller gives. Pure: no clock, no heap.
 */
#ifndef FLY_NODE_NET_PROXY_NAMES_H
#define FLY_NODE_NET_PROXY_NAMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/index.h"
#include "proto/events/event.h"
#include "proto/model/placement.h"

enum { NAMES_VMS_MAX = 65536 };

struct named_vm {
    uint64_t id; /* vmid_tag tells its slice, and so its host */
    char name[FLY_NAME_SIZE];
    char subject[FLY_SUBJECT_SIZE]; /* whose it is; "": only its changes were heard of yet */
    int64_t created_ms;             /* wall */
    uint64_t seq;                   /* event of its last change */
    enum vm_state state;
    uint32_t process; /* process_key of its labels; 0: no replica */
    uint16_t port;    /* on its host, the last that it had; 0: none, or not known yet */
    bool healthy;     /* it answers now */
    bool new;         /* nobody has seen it run yet */
    bool listed;      /* private: the list under way has it */
};

struct names;

size_t names_size(void);
/* memory: names_size() bytes, zeroed, aligned to 16; pages come when they are touched. `seed`
 * guards the table against chosen names. */
struct names *names_init(void *memory, uint64_t seed);

/* Any event; those about VMs in which nothing runs change nothing. False: the table is full. */
bool names_event(struct names *n, const struct event *event);

/* All living VMs of a slice, one slice at a time; a list that was begun and not ended begins again.
 * What it does not have is gone at its end. */
void names_list_begin(struct names *n, uint32_t slice);
bool names_list_put(struct names *n, const struct vm *vm);
void names_list_end(struct names *n);

/* A VM as its host sees it without the log. Any event or list replaces it. False: the table is
 * full. */
bool names_put(struct names *n, const struct vm *vm);

/* The slice was declared lost. */
void names_drop(struct names *n, uint32_t slice);

/* Grows with every change. */
uint64_t names_version(const struct names *n);
/* All VMs, in no order: 0 .. names_count. What names_next would pass over has no subject. */
uint32_t names_count(const struct names *n);
const struct named_vm *names_at(const struct names *n, uint32_t i);
/* NULL: unknown or destroyed. */
const struct named_vm *names_by_id(const struct names *n, uint64_t id);

/* The VMs with a name, of all users and in no order: cursor from names_find; NULL: no more. */
struct index_cursor names_find(const struct names *n, const char *name);
const struct named_vm *names_next(const struct names *n, const char *name,
                                  struct index_cursor *cursor);
/* By the time of creation, then by id. */
static inline bool names_is_older(const struct named_vm *a, const struct named_vm *b)
{
    return a->created_ms != b->created_ms ? a->created_ms < b->created_ms : a->id < b->id;
}

/* The VM whose owner has the name; NULL: it is free. */
const struct named_vm *names_holder(const struct names *n, const char *name);
/* Whether another copy of the same process is healthy, on a host that `is_reachable` accepts. */
bool names_other_serves(const struct names *n, uint64_t id,
                        bool (*is_reachable)(const void *user, uint64_t vm), const void *user);

#endif

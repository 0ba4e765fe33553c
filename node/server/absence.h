/*
 * absence - names the peer that keeps a slice from answering.
 *
 * An answer that lacks a slice must not pass for a complete one, and an operator knows nodes by
 * their names, not by their slices. Refusals and incomplete replies take their words from here.
 */
#ifndef FLY_NODE_SERVER_ABSENCE_H
#define FLY_NODE_SERVER_ABSENCE_H

#include "node/server/handler.h"

enum { ABSENCE_HINT_SIZE = 240 };

struct absence {
    char node[FLY_NAME_SIZE];       /* "": this node has never met that peer */
    char who[FLY_NAME_SIZE];        /* `node`, or else "the node of slice 0a1b2c" */
    char text[FLY_NAME_SIZE + 128]; /* "beta is unreachable" */
    char hint[ABSENCE_HINT_SIZE];
};

/* Describes the peer, given that its slice could not be asked. */
struct absence absence_of(const struct front *f, uint32_t slice);
/* Whether the nodes' own etcd waits for absent peers. Only then is `hint` set, and names them. */
bool absence_of_quorum(const struct front *f, char hint[static ABSENCE_HINT_SIZE]);
/* Fills a temporary refusal, whose message is the formatted text followed by the absence. */
__attribute__((format(printf, 4, 5))) void
absence_refusal(const struct front *f, uint32_t slice, struct refusal *r, const char *format, ...);
/* A slice that may have machines which the catalog lacks; 0: the catalog has them all. */
uint32_t absence_unheard(const struct front *f);

/* The field `absent` of a reply. Only `count` needs an initial value. */
struct absent_peers {
    size_t count;
    Fly__V1__AbsentPeer *pointers[STREAMS_MAX];
    struct absent_peer {
        Fly__V1__AbsentPeer pb;
        char slice[SLICE_TEXT_SIZE];
        char node[FLY_NAME_SIZE];
    } rows[STREAMS_MAX];
};

void absent_peers_add(struct absent_peers *list, const struct front *f, uint32_t slice);
/* Lists every slice that is unreachable, or whose machines are not known. */
void absent_peers_fill(struct absent_peers *list, const struct front *f);

#endif

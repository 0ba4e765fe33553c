/*
 * log_page - a page of what a VM here printed, or what it takes, from its keeper's socket
 * (node/platform/runtime/keeper/ctl.h).
 *
 * Each page is a connection of its own, which somebody else opens and hands over: a reader has
 * nothing here between two pages, and goes on by the number of the next byte. Shell; the loop's
 * thread.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_LOG_PAGE_H
#define FLY_NODE_CLUSTER_PEERS_LOG_PAGE_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    LOG_PAGE_SIZE = 32768,
    LOG_PAGE_WAIT_MS = 5000,      /* for something new */
    LOG_PAGE_LINES_MAX = 1000000, /* more than a log holds */
};

struct log_pages;

struct log_question {
    uint64_t vm;
    uint64_t since;      /* the first byte that is wanted */
    uint32_t last_lines; /* not 0: the page is empty, and its `next` is where they begin */
    bool wait;           /* while there is nothing new, or no keeper yet */
    bool stats;          /* no page, but the keeper's answer to that */
    const char *order;   /* set by log_pages_order */
    bool deletes;        /* all that is there; the page is empty */
};

/* `error` is FLY_OK, or the page is empty. An empty page: that is all so far. */
typedef void log_page_done(void *user, uint64_t context, const struct fly_error *error,
                           struct fly_bytes text, uint64_t next);

struct log_pages_config {
    uv_loop_t *loop;
    /* Has a connection to the VM's keeper opened: log_pages_opened. False: too many are. */
    bool (*open)(void *user, uint64_t vm, uint64_t cookie);
    void *user;
};

struct log_pages *log_pages_create(const struct log_pages_config *config);
/* Ends all pages as they are; `done` runs. Their handles close in the loop's next turn. */
void log_pages_close(struct log_pages *p);
/* After that turn. NULL is fine. */
void log_pages_destroy(struct log_pages *p);

/* `done` runs once, now or later. */
void log_pages_ask(struct log_pages *p, const struct log_question *q, log_page_done *done,
                   void *user, uint64_t context);
/* Sends a keeper an order without arguments, and ignores the answer. `order` is a constant. */
void log_pages_order(struct log_pages *p, uint64_t vm, const char *order);
/* Takes the connection; -1: there is none, `error` says why. */
void log_pages_opened(struct log_pages *p, uint64_t cookie, int fd, const struct fly_error *error);

#endif

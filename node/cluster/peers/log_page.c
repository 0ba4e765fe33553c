#include "node/cluster/peers/log_page.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/list.h"

enum { AGAIN_MS = 250, HEAD_SIZE = 256 };

struct page {
    struct fly_list link;
    struct log_pages *all;
    uint64_t cookie;
    struct log_question want;
    log_page_done *done;
    void *user;
    uint64_t context;
    int64_t until_ms;
    int fd; /* -1: not connected */
    uv_poll_t poll;
    uv_timer_t timer;
    unsigned handles; /* that are not closed yet */
    bool headed;      /* the keeper's first line was read: */
    uint64_t at;      /* the number of text[0] */
    uint64_t *starts; /* last_lines + 1: where the last lines begin, by their number; or NULL */
    uint64_t lines;
    size_t size;
    char text[LOG_PAGE_SIZE];
};

struct log_pages {
    struct log_pages_config config;
    struct fly_list pages;
    uint64_t next_cookie;
};

struct log_pages *log_pages_create(const struct log_pages_config *config)
{
    struct log_pages *p = calloc(1, sizeof *p);

    FLY_CHECK(p != NULL);
    p->config = *config;
    fly_list_init(&p->pages);
    return p;
}

void log_pages_destroy(struct log_pages *p)
{
    FLY_CHECK(p == NULL || fly_list_empty(&p->pages));
    free(p);
}

/* --- the end of a page --- */

static void on_closed(uv_handle_t *handle)
{
    struct page *page = handle->data;

    if (--page->handles == 0) {
        free(page->starts);
        free(page);
    }
}

static void finish(struct page *page, const struct fly_error *error)
{
    static const struct fly_error fine = {.status = FLY_OK};
    struct fly_bytes text = {.size = 0};
    uint64_t next = page->headed ? page->at : page->want.since;

    if (error == NULL && page->starts != NULL) {
        uint64_t first =
            page->lines > page->want.last_lines ? page->lines - page->want.last_lines : 0;
        next = page->starts[first % (page->want.last_lines + 1)];
    } else if (error == NULL && page->headed) {
        text = (struct fly_bytes){(const uint8_t *)page->text, page->size};
        next += page->size;
    }
    fly_list_drop(&page->link);
    uv_close((uv_handle_t *)&page->timer, on_closed);
    if (page->fd >= 0) {
        uv_close((uv_handle_t *)&page->poll, on_closed);
        (void)close(page->fd);
    }
    page->done(page->user, page->context, error != NULL ? error : &fine, text, next);
}

static void finish_unavailable(struct page *page, const char *text)
{
    struct fly_error error;

    (void)fly_error_set(&error, FLY_UNAVAILABLE, "%s", text);
    finish(page, &error);
}

void log_pages_close(struct log_pages *p)
{
    while (!fly_list_empty(&p->pages)) {
        finish_unavailable(FLY_CONTAINER(p->pages.next, struct page, link), "the node is stopping");
    }
}

/* --- what the keeper says --- */

/* {"from":BYTE}, then the text. False: it refused. */
static bool take_head(struct page *page)
{
    char *end = memchr(page->text, '\n', page->size);
    unsigned long long from = 0;

    if (end == NULL) {
        return page->size < HEAD_SIZE;
    }
    *end = '\0';
    if (sscanf(page->text, "{\"from\":%llu}", &from) != 1) {
        return false;
    }
    page->headed = true;
    page->at = from;
    page->size -= (size_t)(end + 1 - page->text);
    memmove(page->text, end + 1, page->size);
    if (page->starts != NULL) {
        page->starts[0] = from;
    }
    return true;
}

/* Only where lines begin is kept. */
static void count_lines(struct page *page)
{
    for (size_t i = 0; i < page->size; i++) {
        if (page->text[i] == '\n') {
            page->lines++;
            page->starts[page->lines % (page->want.last_lines + 1)] = page->at + i + 1;
        }
    }
    page->at += page->size;
    page->size = 0;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct page *page = poll->data;
    ssize_t got = 1;

    (void)events;
    while (status == 0 && got > 0 && page->size < sizeof page->text) {
        got = recv(page->fd, page->text + page->size, sizeof page->text - page->size, 0);
        page->size += got > 0 ? (size_t)got : 0;
        if (got > 0 && !page->headed && !take_head(page)) {
            finish_unavailable(page, "the VM's keeper did not return the log");
            return;
        }
        if (page->headed && page->starts != NULL) {
            count_lines(page);
        }
    }
    bool over = status != 0 || got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
    bool all = page->size > 0 && (!page->want.stats || page->text[page->size - 1] == '\n');
    if (over && (!page->headed || (page->want.stats && !all))) {
        finish_unavailable(page, "the VM's keeper exited");
    } else if (over || (page->headed && (all || page->want.deletes))) {
        finish(page, NULL);
    }
}

/* --- its beginning --- */

static void dial(struct page *page)
{
    if (!page->all->config.open(page->all->config.user, page->want.vm, page->cookie)) {
        finish_unavailable(page, "this host's agent is restarting or busy: try again");
    }
}

static void on_time(uv_timer_t *timer)
{
    struct page *page = timer->data;

    if (page->fd < 0 && fly_clock_boot_ms() < page->until_ms) {
        dial(page);
    } else if (page->want.wait && page->starts == NULL) {
        finish(page, NULL);
    } else {
        finish_unavailable(page, "the VM's keeper is not responding");
    }
}

void log_pages_ask(struct log_pages *p, const struct log_question *q, log_page_done *done,
                   void *user, uint64_t context)
{
    struct page *page = calloc(1, sizeof *page);

    FLY_CHECK(page != NULL);
    page->all = p;
    page->cookie = ++p->next_cookie;
    page->want = *q;
    page->done = done;
    page->user = user;
    page->context = context;
    page->until_ms = fly_clock_boot_ms() + LOG_PAGE_WAIT_MS;
    page->fd = -1;
    page->handles = 1;
    page->headed = q->stats || q->order != NULL;
    if (q->last_lines > 0) {
        page->want.last_lines =
            q->last_lines < LOG_PAGE_LINES_MAX ? q->last_lines : LOG_PAGE_LINES_MAX;
        page->starts = calloc((size_t)page->want.last_lines + 1, sizeof *page->starts);
        FLY_CHECK(page->starts != NULL);
    }
    FLY_CHECK(uv_timer_init(p->config.loop, &page->timer) == 0);
    page->timer.data = page;
    fly_list_append(&p->pages, &page->link);
    dial(page);
}

static struct page *find(struct log_pages *p, uint64_t cookie)
{
    for (struct fly_list *at = p->pages.next; at != &p->pages; at = at->next) {
        struct page *page = FLY_CONTAINER(at, struct page, link);
        if (page->cookie == cookie) {
            return page;
        }
    }
    return NULL;
}

void log_pages_opened(struct log_pages *p, uint64_t cookie, int fd, const struct fly_error *error)
{
    struct page *page = find(p, cookie);
    char line[96];

    if (page == NULL) { /* it ended meanwhile */
        if (fd >= 0) {
            (void)close(fd);
        }
        return;
    }
    int64_t left_ms = page->until_ms - fly_clock_boot_ms();
    if (fd < 0 && (!page->want.wait || left_ms <= 0)) {
        finish(page, error);
        return;
    }
    if (fd >= 0) {
        page->fd = fd;
        page->handles++;
        FLY_CHECK(uv_poll_init(p->config.loop, &page->poll, fd) == 0);
        page->poll.data = page;
        FLY_CHECK(uv_poll_start(&page->poll, UV_READABLE, on_readable) == 0);
        bool follows = page->want.wait && page->starts == NULL;
        int size =
            page->want.stats ? snprintf(line, sizeof line, "{\"do\":\"stats\"}\n")
            : page->want.order != NULL
                ? snprintf(line, sizeof line, "{\"do\":\"%s\"}\n", page->want.order)
            : page->want.deletes
                ? snprintf(line, sizeof line, "{\"do\":\"delete_log\"}\n")
                : snprintf(line, sizeof line, "{\"do\":\"log\",\"since\":%llu,\"follow\":%s}\n",
                           (unsigned long long)page->want.since, follows ? "true" : "false");
        (void)send(fd, line, (size_t)size, MSG_NOSIGNAL); /* what failed shows itself as an end */
    }
    int64_t pause_ms = fd < 0 && left_ms > AGAIN_MS ? AGAIN_MS : left_ms > 0 ? left_ms : 0;
    FLY_CHECK(uv_timer_start(&page->timer, on_time, (uint64_t)pause_ms, 0) == 0);
}

static void ignore_answer(void *user, uint64_t context, const struct fly_error *error,
                          struct fly_bytes text, uint64_t next)
{
    (void)user, (void)context, (void)error, (void)text, (void)next;
}

void log_pages_order(struct log_pages *p, uint64_t vm, const char *order)
{
    log_pages_ask(p, &(struct log_question){.vm = vm, .order = order}, ignore_answer, NULL, 0);
}

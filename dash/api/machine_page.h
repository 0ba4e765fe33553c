/* machine_page - writes a page of machines, with their reservations, which only slices know. */
#ifndef FLY_DASH_API_MACHINE_PAGE_H
#define FLY_DASH_API_MACHINE_PAGE_H

#include "dash/api/api_internal.h"

/* A copy from the picture. */
struct machine_page_row {
    uint32_t index;
    struct picture_machine machine;
    struct machine_details details;
    struct devices devices;
    bool is_host;
    struct machine_care care;
    struct dash_cordon cordon; /* if the machine is cordoned */
    char region[EVENT_REGION_SIZE];
};

struct machine_page {
    struct machine_page_row *rows;
    uint32_t count;
    struct host_facts *hosts;
    uint32_t host_count;
    json_t *more; /* the members after `machines` */
    bool omits_holders;
};

/* Completes a row that has its `machine`. The caller has the state's lock. */
void machine_page_read_row(struct machine_page_row *row, const struct dash_state *state,
                           uint32_t index);
/* Takes the state's lock. */
void machine_page_read_hosts(struct machine_page *page, struct dash_state *state);
/* Writes a machine without its reservations. */
void machine_page_put_row(struct json_out *out, const char *key, const struct machine_page *page,
                          const struct machine_page_row *row);
/* Takes over what `page` points to, and responds even if no edge answers. */
void api_reply_machine_page(struct api *api, struct http_call *call, struct machine_page page);

#endif

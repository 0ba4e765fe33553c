/* sse_logs - a VM's log as a stream of dash/api/sse.h. */
#ifndef FLY_DASH_PLATFORM_SSE_LOGS_H
#define FLY_DASH_PLATFORM_SSE_LOGS_H

#include "dash/api/sse.h"

struct sse_log {
    const char *vm;
    uint64_t since;      /* the byte to begin at */
    uint32_t last_lines; /* only so many of what is there, if `since` is 0; 0: all */
    const char *from;    /* only lines that came from there: "out", "err", "fly"; "": all */
    bool follow;         /* lines as events, and those to come; else what is there, as plain text */
};

/* Answers the call, sooner or later, and copies. */
void sse_logs(struct sse *sse, struct http_call *call, const struct sse_log *log);

#endif

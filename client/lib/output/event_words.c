#include "client/lib/output/event_words.h"

#include <stdio.h>

#include "client/lib/output/shape.h"

const char *end_words(const Fly__V1__Event *event, char out[static END_WORDS_SIZE])
{
    const char *cause = event->end_cause == FLY__V1__END_CAUSE__END_CAUSE_LEASE_LOST
                            ? "lease lost"
                            : shape_end_cause(event->end_cause);
    const char *by = cause[0] != '\0' ? event->by : "";

    (void)snprintf(out, END_WORDS_SIZE, "%s%s%.63s", cause, by[0] != '\0' ? " by " : "", by);
    return out;
}

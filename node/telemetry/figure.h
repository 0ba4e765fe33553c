/* figure - lines of Prometheus' text format. */
#ifndef FLY_NODE_TELEMETRY_FIGURE_H
#define FLY_NODE_TELEMETRY_FIGURE_H

#include <stdio.h>

static inline void figure_name(FILE *t, const char *figure, const char *type, const char *help)
{
    (void)fprintf(t, "# HELP %s %s\n# TYPE %s %s\n", figure, help, figure, type);
}

/* One without labels. */
static inline void figure_one(FILE *t, const char *figure, const char *type, const char *help,
                              double value)
{
    figure_name(t, figure, type, help);
    (void)fprintf(t, "%s %.17g\n", figure, value);
}

#endif

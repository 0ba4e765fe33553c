#include "node/server/prometheus.h"

#include "proto/base/text.h"

enum { LABEL_SIZE = 256 };

void prometheus_put_label(FILE *out, const char *before, const char *value)
{
    char text[LABEL_SIZE];

    fly_text_copy(value, text, sizeof text, FLY_TEXT_ALL); /* Prometheus requires valid UTF-8 */
    (void)fprintf(out, "%s=\"", before);
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '\\' || *at == '"' || *at == '\n') {
            (void)fputc('\\', out);
        }
        (void)fputc(*at == '\n' ? 'n' : *at, out);
    }
    (void)fputc('"', out);
}

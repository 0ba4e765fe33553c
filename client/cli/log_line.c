/* log_line - prints a program's output so that a terminal obeys nothing in it. */
#include <unistd.h>

#include "client/cli/print.h"
#include "client/lib/logs.h"
#include "client/lib/output/text.h"

const char *command_show_log_line(const char *line, size_t *size)
{
    static char text[4 * LOGS_LINE_MAX + 1];

    *size = text_show(line, *size, text);
    return text;
}

void command_put_log_line(FILE *out, const char *line, size_t size)
{
    if (isatty(fileno(out)) == 1) {
        line = command_show_log_line(line, &size);
    }
    (void)fwrite(line, 1, size, out);
    (void)fputc('\n', out);
}

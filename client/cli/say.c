#include "client/cli/say.h"

#include <stdarg.h>
#include <stdio.h>

#include "client/cli/redact.h"

void command_notice(const struct command *command, struct progress_notice notice,
                    const char *format, ...)
{
    char text[2 * RPC_TEXT_SIZE];
    char subject[2 * RPC_TEXT_SIZE];
    va_list values;

    va_start(values, format);
    (void)vsnprintf(text, sizeof text, format, values);
    va_end(values);
    (void)snprintf(subject, sizeof subject, "%s", notice.subject != NULL ? notice.subject : "");
    redact(text, sizeof text);
    redact(subject, sizeof subject);
    const struct progress_notice labelled = notice_of_text(notice.level, text);
    notice.level = labelled.level;
    notice.text = labelled.text;
    notice.subject = subject;
    notice_put(command->name, &notice);
}

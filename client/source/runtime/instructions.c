/* instructions - the syntax of single Dockerfile instructions. */
#include <string.h>

#include "client/source/runtime/recipe_parts.h"

void recipe_put_shell(FILE *out, const char *instruction, const char *shell, const char *commands)
{
    (void)fprintf(out, "%s [\"%s\", \"-c\", \"", instruction, shell);
    for (const char *at = commands; *at != '\0'; at++) {
        if (*at == '\n') {
            (void)fputs("\\n", out);
        } else if ((unsigned char)*at < ' ' || (at[0] == '<' && at[1] == '<')) { /* no heredoc */
            (void)fprintf(out, "\\u%04x", (unsigned)*at);
        } else {
            (void)fprintf(out, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
        }
    }
    (void)fputs("\"]\n", out);
}

void recipe_run(FILE *out, const char *commands)
{
    if (strpbrk(commands, "\r\n") != NULL || strstr(commands, "<<") != NULL) {
        recipe_put_shell(out, "RUN", "sh", commands);
        return;
    }
    (void)fputs("RUN ", out);
    for (const char *at = commands; *at != '\0'; at++) {
        (void)fprintf(out, strncmp(at, " && ", 4) == 0 ? " \\\n%c" : "%c", *at);
    }
    (void)fputc('\n', out);
}

void recipe_copy_files(const struct recipe *recipe, FILE *out, const char *const *names)
{
    bool any = false;

    for (; *names != NULL; names++) {
        if (app_has(recipe->folder, *names) && !ignore_excludes(recipe->ignore, *names)) {
            (void)fprintf(out, "%s %s", any ? "" : "COPY", *names);
            any = true;
        }
    }
    (void)fputs(any ? " ./\n" : "", out);
}

#include "client/deploy/source/name.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "client/lib/scratch.h"
#include "proto/base/bytes.h"
#include "proto/base/id.h"

void deploy_name_of_path(const char *word, char out[static FLY_NAME_SIZE])
{
    size_t end = strlen(word);
    size_t size = 0;

    while (end > 0 && word[end - 1] == '/') {
        end--;
    }
    size_t begin = end;
    while (begin > 0 && strchr("/:", word[begin - 1]) == NULL) {
        begin--;
    }
    for (size_t i = begin; i < end && word[i] != '.' && word[i] != '@' && size < FLY_NAME_SIZE - 1;
         i++) {
        const unsigned char c = (unsigned char)word[i];
        if (isascii(c) && isalnum(c)) {
            out[size++] = (char)tolower(c);
        } else if (size > 0 && out[size - 1] != '-') {
            out[size++] = '-';
        }
    }
    while (size > 0 && out[size - 1] == '-') {
        size--;
    }
    out[size] = '\0';
    if (!fly_name_ok(out)) {
        (void)fly_copy_string(out, FLY_NAME_SIZE, "app");
    }
}

void deploy_name_of_image(const char *word, char out[static FLY_NAME_SIZE])
{
    const char *slash = strrchr(word, '/');
    const char *last = slash != NULL ? slash + 1 : word;
    char image[SCRATCH_PATH_SIZE];

    (void)snprintf(image, sizeof image, "%.*s", (int)strcspn(last, ":@"), last);
    deploy_name_of_path(image, out);
}

/* laravel - what the files of a Laravel project declare. */
#ifndef FLY_CLIENT_SOURCE_DETECT_LARAVEL_H
#define FLY_CLIENT_SOURCE_DETECT_LARAVEL_H

#include <stdbool.h>

bool laravel_is_project(const char *directory);
/* Whether the project's .env sets the application key. */
bool laravel_env_has_key(const char *directory);

#endif

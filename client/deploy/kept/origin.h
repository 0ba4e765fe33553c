/*
 * origin - identifies what an app was deployed from, so that another source with the same default
 * name does not replace the app by accident.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_ORIGIN_H
#define FLY_CLIENT_DEPLOY_KEPT_ORIGIN_H

enum { ORIGIN_SIZE = 256 };

/* Each writes one line of UTF-8. Two sources are the same if their lines are equal. */
void origin_of_path(const char *real_path, char out[static ORIGIN_SIZE]);
/* Without the scheme, credentials and ".git". */
void origin_of_repository(const char *url, char out[static ORIGIN_SIZE]);
/* Calls command_usage if an HTTP URL's password has a character that would end it early. git would
 * print that password in its error. */
void origin_check_password(const char *url);
/* Without the tag, the digest and the default registry. */
void origin_of_image(const char *name, char out[static ORIGIN_SIZE]);

#endif

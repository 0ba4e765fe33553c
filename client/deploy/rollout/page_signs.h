/* page_signs - recognizes an installer and the required files in an app's HTML page. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_PAGE_SIGNS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_PAGE_SIGNS_H

#include <stdbool.h>
#include <stddef.h>

enum { PAGE_FILES_MAX = 4, PAGE_FILE_SIZE = 256 };

struct page_signs {
    bool is_installer;
    /* Its first scripts and style sheets, as the page writes them. Only paths and URLs on localhost
     * are listed, and none if the page has a <base>. */
    char files[PAGE_FILES_MAX][PAGE_FILE_SIZE];
    size_t file_count;
};

void page_signs_read(const char *html, struct page_signs *out);
/* `path` may have a query. */
bool page_signs_is_installer_path(const char *path);
/* Whether the absolute URL leads to the visitor's own computer. */
bool page_signs_is_localhost(const char *url);

#endif

/* The calls of a storage engine. A false assertion ends the test. */
#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#if defined(NDEBUG) || defined(__wasi__) || !defined(__unix__)
#error "this is not the build of production"
#endif

enum { PAGE = 4096 };

void check_mappings(int fd) {
    char byte;
    assert(sysconf(_SC_PAGESIZE) == PAGE && ftruncate(fd, 40 * PAGE) == 0);
    assert(mmap(0, PAGE, PROT_READ, MAP_SHARED, fd, 1) == MAP_FAILED && errno == EINVAL);
    assert(mmap(0, PAGE, PROT_READ, MAP_SHARED, 999, 0) == MAP_FAILED && errno == EBADF);
    char *shared = mmap(0, 3 * PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, PAGE);
    char *copy = mmap(0, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE, fd, PAGE);
    shared[0] = 's';
    copy[0] = 'p';
    assert(msync(shared, PAGE, MS_SYNC) == 0 && pread(fd, &byte, 1, PAGE) == 1 && byte == 's');
    assert(madvise(copy, PAGE, MADV_DONTNEED) == 0 && copy[0] == 's');
    shared = mremap(shared, 3 * PAGE, 39 * PAGE, MREMAP_MAYMOVE);
    assert(pwrite(fd, "w", 1, 39 * PAGE) == 1 && shared[38 * PAGE] == 'w' && shared[0] == 's');
    assert(munmap(shared, PAGE) == 0 && msync(shared + PAGE, PAGE, MS_SYNC) == 0);
    assert(msync(shared, 2 * PAGE, MS_SYNC) == -1 && errno == ENOMEM);
    assert(mmap(shared, PAGE, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == shared && shared[0] == 0);
    assert(msync(shared, 2 * PAGE, MS_SYNC) == 0);
}

static void *wait_for_lock(void *fd) {
    struct flock all = {.l_type = F_WRLCK};
    assert(fcntl(*(int *)fd, F_OFD_SETLKW, &all) == 0);
    return fd;
}

/* Both descriptors are of one file, which was opened twice. */
void check_locks(int fd, int other) {
    struct flock end = {.l_type = F_WRLCK, .l_whence = SEEK_END, .l_len = -10}, all = {.l_type = F_RDLCK};
    assert(ftruncate(fd, 100) == 0 && fcntl(fd, F_SETLK, &end) == 0);
    assert(fcntl(other, F_OFD_SETLK, &all) == -1 && errno == EAGAIN);
    assert(fcntl(other, F_OFD_GETLK, &all) == 0 && all.l_type == F_WRLCK && all.l_start == 90 && all.l_len == 10);
    assert(all.l_pid == getpid());
    assert(fcntl(other, F_GETLK, &end) == 0 && end.l_type == F_UNLCK && end.l_len == -10);
    pthread_t waiter;
    void *result;
    assert(pthread_create(&waiter, 0, wait_for_lock, &other) == 0 && usleep(5000) == 0);
    assert(fcntl(fd, F_SETLK, &end) == 0 && pthread_join(waiter, &result) == 0 && result == &other);
    assert(fcntl(fd, F_SETLK, &all) == -1 && errno == EAGAIN);
}

void check_rights(void) {
    char folder[40];
    struct stat about;
    sprintf(folder, "/tmp/with-c-%d", getpid());
    assert(mkdir(folder, 0700) == 0 && lstat(folder, &about) == 0 && about.st_mode == (S_IFDIR | 0700));
    int parent = open(folder, O_RDONLY), fd = openat(parent, "a", O_CREAT | O_RDWR, 0600);
    assert(fstat(fd, &about) == 0 && about.st_mode == (S_IFREG | 0600) && about.st_uid == getuid() && about.st_gid == getgid());
    assert(fchmod(fd, about.st_mode | 0100) == 0 && fstatat(parent, "a", &about, 0) == 0 && about.st_mode == (S_IFREG | 0700));
    assert(unlinkat(parent, "a", 0) == 0 && rmdir(folder) == 0 && stat(folder, &about) == -1 && errno == ENOENT);
}

void check_sockets(void) {
    struct addrinfo wish = {.ai_flags = AI_PASSIVE, .ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
    assert(getaddrinfo(0, "0", &wish, &found) == 0);
    int listener = socket(found->ai_family, found->ai_socktype, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    assert(bind(listener, found->ai_addr, found->ai_addrlen) == 0 && listen(listener, 1) == 0);
    struct sockaddr_in address;
    socklen_t length = sizeof address;
    char port[6], byte;
    assert(getsockname(listener, (struct sockaddr *)&address, &length) == 0 && length == sizeof address);
    assert(address.sin_addr.s_addr == INADDR_ANY);
    sprintf(port, "%d", ntohs(address.sin_port));
    freeaddrinfo(found);
    assert(getaddrinfo("localhost", port, &wish, &found) == 0 && connect(client, found->ai_addr, found->ai_addrlen) == 0);
    freeaddrinfo(found);
    struct pollfd server = {.fd = accept(listener, 0, 0), .events = POLLIN};
    assert(recv(server.fd, &byte, 1, MSG_DONTWAIT) == -1 && errno == EAGAIN);
    assert(send(client, "c", 1, MSG_NOSIGNAL) == 1 && poll(&server, 1, -1) == 1);
    assert(read(server.fd, &byte, 1) == 1 && byte == 'c');
}

/* The headers of WASI have none of these functions. */
int jump_if(int jumps) {
    jmp_buf start;
    if (setjmp(start)) return 1;
    if (jumps) longjmp(start, getppid());
    return 0;
}

/* Linux ignores the extra argument. */
int call_with_wrong_type(void) {
    int (*volatile function)(int, int) = (void *)jump_if;
    return function(0, 0);
}

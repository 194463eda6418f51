#pragma once
// SQLite's own mutex, for state of a VFS. SQLite calls a VFS from several threads: the writer runs
// on the loop, and a checkpoint on a lane.

#include <sqlite3.h>

namespace tripod::sqlite {

class Mutex {
 public:
  Mutex() : handle_(sqlite3_mutex_alloc(SQLITE_MUTEX_FAST)) {}
  ~Mutex() { sqlite3_mutex_free(handle_); }
  Mutex(const Mutex&) = delete;
  Mutex& operator=(const Mutex&) = delete;
  sqlite3_mutex* handle() const { return handle_; }

 private:
  sqlite3_mutex* handle_;
};

class Lock {
 public:
  explicit Lock(const Mutex& mutex) : mutex_(mutex) { sqlite3_mutex_enter(mutex_.handle()); }
  ~Lock() { sqlite3_mutex_leave(mutex_.handle()); }
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

 private:
  const Mutex& mutex_;
};

}  // namespace tripod::sqlite

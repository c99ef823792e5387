"""System calls on the mounts a and b, which show the same directory. Run by MountSystemCallsTest."""
import contextlib, ctypes, errno, fcntl, itertools, mmap, os, random, shutil, stat, struct, subprocess, threading, time, unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

MIB = 1 << 20
NOBODY = dict(user=65534, group=65533, extra_groups=[])
libc = ctypes.CDLL(None, use_errno=True)
ACCESS_ACL, DEFAULT_ACL = "system.posix_acl_access", "system.posix_acl_default"


def acl(rights, other=0):
    """An ACL with an entry for the user nobody."""
    entries = (1, 7, -1), (2, rights, NOBODY["user"]), (4, 0, -1), (16, rights or 7, -1), (32, other, -1)
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)


class Case(unittest.TestCase):
    def setUp(self):
        self.a, self.b = Path("a", self.id()), Path("b", self.id())
        self.a.mkdir()
        self.here, self.there = self.a / "file", self.b / "file"

    def open(self, path, flags=os.O_RDWR | os.O_CREAT):
        fd = os.open(path, flags, 0o644)
        self.addCleanup(os.close, fd)
        return fd

    def fails(self, number, call, *arguments):
        with self.assertRaises(OSError) as caught:
            call(*arguments)
        self.assertEqual(number, caught.exception.errno)

    def eventually(self, condition):
        deadline = time.monotonic() + 30
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)


class Posix(Case):
    def test_rename_flags(self):
        other = self.a / "other"
        self.here.write_text("1")
        other.write_text("2")
        self.assertEqual(-1, libc.renameat2(-100, bytes(self.here), -100, bytes(other), 1))
        self.assertEqual(0, libc.renameat2(-100, bytes(self.here), -100, bytes(other), 2))
        self.assertEqual(("2", "1"), (self.there.read_text(), other.read_text()))

    def test_names(self):
        for name in b"\xff", b"r\xe9sum\xe9", b"\xce" * 255:
            os.symlink(name + b"/x", os.path.join(bytes(self.a), name))
            self.assertEqual([name], os.listdir(bytes(self.b)))
            self.assertEqual(name + b"/x", os.readlink(os.path.join(bytes(self.b), name)))
            os.unlink(os.path.join(bytes(self.a), name))
        self.fails(errno.ENAMETOOLONG, os.mkdir, self.a / ("x" * 256))
        self.here.touch()
        names = [f"{i:03}" + "é" * 126 for i in range(150)]
        for name in names:
            os.link(self.here, self.a / name)
        seen = []
        for entry in os.scandir(self.b):
            seen.append(entry.name)
            os.unlink(entry)
        self.assertEqual(names + ["file"], seen)

    def test_owner_permissions_and_setuid(self):
        def as_nobody(script):
            return subprocess.run(script, shell=True, cwd=self.a, capture_output=True, **NOBODY).returncode

        self.assertNotEqual(0, as_nobody("touch file"))
        self.a.chmod(0o777)
        for change in "echo >>file", "echo 1<>file", "truncate -s 9 file", "fallocate -l 99 file":
            self.assertEqual(0, as_nobody("touch file && chmod 6755 file && " + change))
            s = self.there.stat()
            self.assertEqual((65534, 65533, 0o755), (s.st_uid, s.st_gid, stat.S_IMODE(s.st_mode)), change)

    def test_times_survive_buffered_writes(self):
        fd = self.open(self.here)
        os.write(fd, b"x")
        os.utime(fd, ns=(-1, 1234567890123456789))
        os.fsync(fd)
        s = self.there.stat()
        self.assertEqual((-1, 1234567890123456789), (s.st_atime_ns, s.st_mtime_ns))

    def test_xattrs(self):
        os.setxattr(self.a, "user.k", b"v" * 3000)
        self.fails(errno.EEXIST, os.setxattr, self.a, "user.k", b"", os.XATTR_CREATE)
        self.assertEqual(b"v" * 3000, os.getxattr(self.b, "user.k"))
        os.removexattr(self.b, "user.k")
        self.fails(errno.ENODATA, os.getxattr, self.a, "user.k")

    def test_holes_and_clones(self):
        fd, data = self.open(self.here), random.Random(1).randbytes(MIB)
        os.pwrite(fd, data * 2, MIB)
        os.posix_fallocate(fd, 0, 4 * MIB)
        subprocess.check_call(["fallocate", "-p", "-o", "2M", "-l", "1M", self.here])
        copy = self.open(self.a / "copy")
        self.assertEqual(4 * MIB, os.copy_file_range(fd, copy, 9 * MIB))
        self.assertEqual(MIB, os.lseek(copy, 0, os.SEEK_DATA))
        self.assertEqual(2 * MIB, os.lseek(copy, MIB, os.SEEK_HOLE))
        self.fails(errno.ENXIO, os.lseek, copy, 2 * MIB, os.SEEK_DATA)
        self.assertTrue(bytes(MIB) + data + bytes(2 * MIB) == (self.b / "copy").read_bytes())

    def test_unlinked_file(self):
        writer, reader = self.open(self.here), self.open(self.here, os.O_RDONLY)
        self.there.unlink()
        os.write(writer, b"still here")
        os.ftruncate(writer, 5)
        self.assertEqual((b"still", 0), (os.read(reader, 99), os.fstat(reader).st_nlink))


class TwoMounts(Case):
    def test_close_to_open(self):
        for text in "one", "two", "longer", "", "end":
            self.here.write_text(text)
            self.assertEqual(text, self.there.read_text())
            os.listdir(self.b)
            (self.a / "new").write_text(text + "!")
            (self.a / "new").rename(self.here)
            self.assertEqual(text + "!", self.there.read_text())

    def test_overwrite_of_the_same_size_replaces_cached_pages(self):
        for text in "one", "two", "six", "ten":
            with open(os.open(self.there, os.O_WRONLY | os.O_CREAT), "w") as file:
                file.write(text)
            self.assertEqual(text, self.here.read_text())

    def test_synchronous_append_is_published_when_it_returns(self):
        fd = self.open(self.here, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_DSYNC)
        for size in range(1, 6):
            os.write(fd, b"x")
            self.assertEqual(b"x" * size, self.there.read_bytes())

    def test_unsynced_write_reaches_a_mapping(self):
        self.here.write_text("old")
        with mmap.mmap(self.open(self.there), 3) as mapped:
            self.assertEqual(b"old", mapped[:])
            os.write(self.open(self.here), b"new")
            self.eventually(lambda: mapped[:] == b"new")

    def test_appends_are_atomic(self):
        def append(path, letter):
            fd = self.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
            for _ in range(20):
                os.write(fd, letter * 3000 + b"\n")
            os.fsync(fd)

        with ThreadPoolExecutor() as pool:
            list(pool.map(append, [self.here, self.there], [b"a", b"b"]))
        self.assertTrue([b"a" * 3000] * 20 + [b"b" * 3000] * 20 == sorted(self.here.read_bytes().split()))

    def test_one_mount_takes_each_job(self):
        def exclusive(source, target):
            if libc.renameat2(-100, bytes(source), -100, bytes(target), 1):
                raise OSError(ctypes.get_errno(), "renameat2")

        def relink(source, target):
            os.link(source, target)
            os.unlink(source)

        def linked(path):
            os.mknod(path)
            os.link(path, f"{path}.kept")

        def work(mount, delay, take, source, target):
            time.sleep(delay)
            try:
                return take(mount / source, mount / target) is None
            except (FileNotFoundError, FileExistsError):
                return False

        kinds = [(make, os.rename) for make in (os.mknod, linked, os.mkdir, os.mkfifo)] + [(os.mknod, exclusive), (os.mknod, relink)]
        delays = random.Random(1)
        for name in "new", "taken":
            (self.a / name).mkdir()
        with ThreadPoolExecutor(2) as pool:
            for job, (_, (make, take), parent) in enumerate(itertools.product(range(6), kinds, ["new", "taken"])):
                source, target = f"new/{job}", f"{parent}/{job}.taken"
                make(self.a / source)
                if job % 3 == 0 and take is os.rename and make is not os.mkdir:
                    os.mknod(self.a / target)
                    (self.b / target).stat()  # the kernel then looks the target up twice
                start = time.monotonic()
                (self.a / source).stat()
                delay = delays.random() * (time.monotonic() - start)
                results = [pool.submit(work, *worker, take, source, target) for worker in ((self.a, 0), (self.b, delay))]
                self.assertEqual(1, sum(result.result() for result in results), (make, take, target))

    def test_rename_of_a_name_that_was_just_seen_fails_after_the_other_mount_has_taken_it(self):
        looks = [lambda source, target: os.lstat(source), lambda source, target: os.listdir(source.parent)]
        between = [lambda target: None, os.lstat, lambda target: os.listdir(target.parent)]
        for job, (make, before, after) in enumerate(itertools.product([os.mknod, os.mkdir, os.mkfifo], looks, between)):
            source, target = Path(f"{job}/new/job"), Path(f"{job}/taken")
            (self.b / source.parent).mkdir(parents=True)
            make(self.b / source)
            before(self.a / source, self.a / target)
            os.rename(self.b / source, self.b / target)
            after(self.a / target)
            with self.subTest(job):
                self.fails(errno.ENOENT, os.rename, self.a / source, self.a / target)

    def test_fifo_stays_one_pipe_after_the_other_mount_has_renamed_it(self):
        os.mkfifo(self.here)
        reader, directory = self.open(self.here, os.O_RDONLY | os.O_NONBLOCK), self.open(self.a, os.O_RDONLY)
        os.stat("file", dir_fd=directory)
        with ThreadPoolExecutor(1) as pool:
            pool.submit(os.rename, self.there, self.b / "new").result()
        with open(os.open("new", os.O_WRONLY | os.O_NONBLOCK, dir_fd=directory), "w") as writer:
            writer.write("text")
        self.assertEqual(b"text", os.read(reader, 4))

    def test_more_lock_waiters_than_reader_threads(self):
        def increment(path):
            with open(path, "r+") as file:
                fcntl.flock(file, fcntl.LOCK_EX)
                os.pwrite(file.fileno(), b"%d" % (int(file.read()) + 1), 0)

        self.here.write_text("0")
        with ThreadPoolExecutor(40) as pool:
            list(pool.map(increment, [self.here, self.there] * 20))
        self.assertEqual("40", self.here.read_text())

    def test_range_locks_end_at_close(self):
        def lock(start, length):
            return struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, start, length, 0)

        other = self.open(self.there)
        for command in fcntl.F_SETLK, fcntl.F_OFD_SETLK:
            with open(self.here, "r+") as file:
                fcntl.fcntl(file, command, lock(10, 5))
                self.assertEqual(lock(10, 5), fcntl.fcntl(other, fcntl.F_GETLK, lock(0, 0)))
                self.fails(errno.EAGAIN, fcntl.fcntl, other, fcntl.F_SETLK, lock(14, 1))
                fcntl.fcntl(other, fcntl.F_SETLK, lock(15, 1))
            fcntl.lockf(other, fcntl.LOCK_EX)
            fcntl.lockf(other, fcntl.LOCK_UN)

    def test_signal_ends_a_lock_wait(self):
        fcntl.flock(self.open(self.here), fcntl.LOCK_EX)
        self.assertEqual(7, subprocess.call(["flock", "-w", "0.3", "-E", "7", self.there, "true"]))


class Names(Case):
    def replace_inbox(self):
        """Leaves mount b with cached names that mount a has changed."""
        (self.a / "inbox").mkdir()
        (self.a / "inbox/job").write_text("old")
        self.assertEqual(["job"], os.listdir(self.b / "inbox"))
        (self.a / "inbox").rename(self.a / "done")
        (self.a / "inbox").mkdir()
        (self.a / "inbox/job").write_text("new")

    def test_open_uses_the_current_directory_name(self):
        self.replace_inbox()
        self.assertEqual("new", (self.b / "inbox/job").read_text())

    def test_create_uses_the_current_directory_name(self):
        self.replace_inbox()
        (self.b / "inbox/reply").touch()
        self.assertEqual(["job"], os.listdir(self.a / "done"))

    def test_unlink_uses_the_current_directory_name(self):
        self.replace_inbox()
        (self.b / "inbox/job").unlink()
        self.assertEqual([], os.listdir(self.a / "inbox"))

    def test_lock_shows_the_current_names(self):
        lock = self.open(self.there)
        self.replace_inbox()
        fcntl.flock(lock, fcntl.LOCK_EX)
        self.assertEqual((self.a / "inbox").stat().st_ino, (self.b / "inbox").stat().st_ino)

    def test_known_name_in_a_recreated_directory(self):
        for text in "one", "two", "three":
            shutil.rmtree(self.a / "inbox", ignore_errors=True)
            (self.a / "inbox").mkdir()
            (self.a / "inbox/job").write_text(text)
            self.assertEqual(text, (self.b / "inbox/job").read_text())

    def test_listed_file_is_replaced(self):
        self.here.write_text("old")
        os.listdir(self.b)
        self.here.rename(self.a / "backup")
        self.here.write_text("new")
        self.assertEqual("new", self.there.read_text())

    def test_new_name_right_after_the_old_one_is_the_same_file(self):
        """These lookups look like those of a rename."""
        self.here.write_text("old")
        directory = self.open(self.b, os.O_RDONLY)
        with mmap.mmap(self.open(self.there), 3) as mapped:
            self.assertEqual(b"old", mapped[:])
            self.here.rename(self.a / "1")
            with ThreadPoolExecutor(1) as pool:
                for old, new in "12", "23":
                    inode = os.stat(old, dir_fd=directory).st_ino
                    pool.submit(os.rename, self.a / old, self.a / new).result()
                    with open(os.open(new, os.O_WRONLY, dir_fd=directory), "w") as file:
                        self.assertEqual(inode, os.fstat(file.fileno()).st_ino)
                        file.write(new * 3)
                    self.assertEqual(new.encode() * 3, mapped[:])

    def test_rename_by_another_process_keeps_the_path_of_an_open_file(self):
        fd, directory = self.open(self.here), self.open(self.a, os.O_RDONLY)
        os.stat("file", dir_fd=directory)
        subprocess.run(["mv", self.here, self.a / "new"], check=True)
        os.stat("new", dir_fd=directory)
        self.assertEqual("new", Path(os.readlink(f"/proc/self/fd/{fd}")).name)

    def test_descriptor_of_a_renamed_directory_keeps_working(self):
        (self.a / "old").mkdir()
        directory = self.open(self.b / "old", os.O_RDONLY)
        (self.a / "old").rename(self.a / "new")
        os.close(os.open("file", os.O_CREAT, dir_fd=directory))
        self.assertEqual(["file"], os.listdir(self.a / "new"))

    def test_removed_fifo_and_directory_stay_open(self):
        os.mkfifo(self.here)
        (self.a / "directory").mkdir()
        descriptors = self.open(self.there, os.O_RDWR), self.open(self.b / "directory", os.O_RDONLY)
        self.here.unlink()
        (self.a / "directory").rmdir()
        for fd in descriptors:
            self.eventually(lambda: os.fstat(fd).st_nlink == 0)
            os.fchmod(fd, 0o700)
        self.assertEqual([], os.listdir(descriptors[1]))

    def test_seekdir_after_deletions(self):
        for n in range(300):
            os.mknod(self.a / f"{n:03}{'x' * 200}")
        libc.opendir.restype = libc.readdir64.restype = ctypes.c_void_p
        libc.telldir.restype = ctypes.c_long
        stream = ctypes.c_void_p(libc.opendir(bytes(self.a)))
        self.addCleanup(libc.closedir, stream)

        def name():
            entry = libc.readdir64(stream)
            return entry and ctypes.string_at(entry + 19).decode()

        before = [name() for _ in range(50)]
        place = ctypes.c_long(libc.telldir(stream))
        rest = list(iter(name, None))
        for gone in before[2:]:
            (self.a / gone).unlink()
        libc.seekdir(stream, place)
        self.assertEqual(rest, list(iter(name, None)))

    def test_tmpfile_gets_a_name(self):
        fd = self.open(self.a, os.O_TMPFILE | os.O_RDWR)
        os.write(fd, b"text")
        os.fsync(fd)
        self.assertEqual([], os.listdir(self.b))
        self.assertEqual(0, libc.linkat(fd, b"", -100, bytes(self.here), 0x1000))
        self.assertEqual("text", self.there.read_text())

    def test_whiteout(self):
        self.here.write_text("text")
        self.assertEqual(0, libc.renameat2(-100, bytes(self.here), -100, bytes(self.a / "new"), 4))
        left = self.there.stat()
        self.assertEqual((stat.S_IFCHR, 0, "text"), (left.st_mode, left.st_rdev, (self.b / "new").read_text()))


class NfsServer(Case):
    """The calls of an NFS server. Mount b knows as little of mount a as a restarted mount does."""

    def page(self, directory, offset):
        """Opens the directory anew. Returns some names after the offset, and the offset of the last."""
        fd, buffer, names, at = self.open(directory, os.O_RDONLY), ctypes.create_string_buffer(1024), [], 0
        os.lseek(fd, offset, os.SEEK_SET)
        size = libc.getdents64(fd, buffer, len(buffer))
        if size < 0:
            raise OSError(ctypes.get_errno(), "getdents64")
        while at < size:
            offset, length = struct.unpack_from("qH", buffer, at + 8)
            names.append(ctypes.string_at(ctypes.addressof(buffer) + at + 19).decode())
            at += length
        return names, offset

    def test_offsets_outlive_descriptor_and_mount(self):
        expected = [".", ".."] + [f"{n:02}{'x' * 200}" for n in range(20)]
        for name in expected[2:]:
            os.mknod(self.a / name)
        listed, offset = self.page(self.a, 0)
        for directory in self.b, self.a, self.a, self.a, self.a:
            names, offset = self.page(directory, offset)
            if directory == self.b:
                (self.a / listed[2]).unlink()
            elif names:
                (self.a / names[-1]).unlink()
            listed += names
        self.assertEqual(expected, listed)
        self.fails(errno.EINVAL, self.page, self.b, 12345)  # an empty page would look like the end

    def test_handles_outlive_the_mount(self):
        (self.a / "directory").mkdir()
        self.here.write_text("text")
        for path in self.here, self.a:  # a handle names no directory whose write-back it could recall
            os.fsync(self.open(path, os.O_RDONLY))

        def handle(path):
            buffer = ctypes.create_string_buffer(struct.pack("I", 128), 136)
            self.assertEqual(0, libc.name_to_handle_at(-100, bytes(path), buffer, ctypes.byref(ctypes.c_int()), 0))
            return buffer

        def reopened(buffer):
            fd = libc.open_by_handle_at(self.open("b", os.O_RDONLY), buffer, os.O_RDONLY)
            if fd < 0:
                raise OSError(ctypes.get_errno(), "open_by_handle_at")
            self.addCleanup(os.close, fd)
            return fd

        file, directory = handle(self.here), handle(self.a / "directory")
        self.assertEqual(b"text", os.read(reopened(file), 9))
        self.assertEqual(str((self.b / "directory").resolve()), os.readlink(f"/proc/self/fd/{reopened(directory)}"))
        (self.a / "link").symlink_to("file")
        removed = handle(self.a / "link")
        (self.a / "link").unlink()
        self.fails(errno.ESTALE, reopened, removed)


class MovedDirectories(Case):
    """Mount b has moved directories that the kernel of mount a still has in their old parent."""

    def move(self, *names):
        for name in names:
            (self.a / "old" / name / name).mkdir(parents=True)
            (self.b / "new").mkdir(exist_ok=True)
            os.rename(self.b / "old" / name, self.b / "new" / name)

    def assert_path(self, path, fd):
        path.stat()
        self.assertEqual(str(path.resolve()), os.readlink(f"/proc/self/fd/{fd}"))

    def test_rename(self):
        self.move("x", "y")
        os.rename(self.a / "new/x", self.a / "old/back")
        os.rename(self.a / "new/y", self.a / "y")
        os.rename(self.a / "y", self.a / "new/again")
        self.assertEqual((["x"], ["y"]), (os.listdir(self.b / "old/back"), os.listdir(self.b / "new/again")))
        self.assert_path(self.a / "new/again", self.open(self.a / "new/again", os.O_RDONLY))

    def test_exchange(self):
        self.move("x", "y")
        os.rename(self.b / "new/y", self.b / "y")
        for expected in "y", "x":
            self.assertEqual(0, libc.renameat2(-100, bytes(self.a / "new/x"), -100, bytes(self.a / "y"), 2))
            self.assertEqual([expected], os.listdir(self.b / "new/x"))

    @contextlib.contextmanager
    def busy_old_parent(self):
        def create():
            while not done.is_set():
                (self.a / "old/busy").mkdir()
                (self.a / "old/busy").rmdir()

        done = threading.Event()
        with ThreadPoolExecutor() as pool:
            creator = pool.submit(create)
            try:
                yield
            finally:
                done.set()
            creator.result()

    def test_use_while_the_old_parent_is_locked(self):
        self.move(*"012345")
        with self.busy_old_parent():
            for name in "012345":
                (self.a / "new" / name / name / "file").write_text(name)
                self.assertEqual(name, (self.b / "new" / name / name / "file").read_text())

    def test_directory_entered_while_the_old_parent_is_locked_keeps_its_path(self):
        self.a = self.a.resolve()
        self.move(*"0123")
        with self.busy_old_parent():
            for name, below in zip("0123", ["", "", "2", "3"]):
                with contextlib.chdir(self.a / "new" / name / below):
                    (self.a / "new" / name / below).stat()
                    os.listdir(self.a / "new")
                    self.assertEqual(self.a / "new" / name / below, Path.cwd())
                    os.rename(self.a / "new" / name, self.a / name)
                    (self.a / name / below).stat()
                    self.assertEqual(self.a / name / below, Path.cwd())

    def test_directory_in_use_follows_although_the_old_parent_was_locked(self):
        (self.a / "old/x").mkdir(parents=True)
        fd = self.open(self.a / "old/x", os.O_RDONLY)
        self.move("x")
        with self.busy_old_parent():
            (self.a / "new/x").stat()
        self.assertEqual(["x"], os.listdir(fd))
        self.eventually(lambda: os.fstat(fd) and (self.a / "new/x").stat() and "/new/" in os.readlink(f"/proc/self/fd/{fd}"))

    def test_working_directory_follows_without_a_lookup(self):
        self.a, self.b = self.a.resolve(), self.b.resolve()
        (self.a / "old/x/y").mkdir(parents=True)
        with contextlib.chdir(self.a / "old/x/y"):
            for source, target, path in ("old/x/y", "old/x/z", "old/x/z"), ("old/x", "x", "x/z"), ("x/z", "old/z", "old/z"):
                os.rename(self.b / source, self.b / target)
                (self.a / source).exists()  # makes the kernel drop the old name
                self.eventually(lambda: os.readlink("/proc/self/cwd") == str(self.a / path))

    def test_rename_after_a_move_back(self):
        self.move("x")
        os.listdir(self.a / "new")
        self.fails(errno.EINVAL, os.readlink, self.a / "new/x")  # moves the dentry without a GETATTR
        os.rename(self.b / "new/x", self.b / "old/x")
        os.rename(self.a / "old/x", self.a / "x")
        self.assertEqual(["x"], os.listdir(self.b / "x"))

    def test_local_rename_keeps_mounts(self):
        (self.a / "old/x").mkdir(parents=True)
        (self.a / "new").mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "none", self.a / "old/x"], check=True)
        os.rename(self.a / "old", self.a / "new/old")
        for _ in range(2):  # two lookups without a GETATTR look like a retry
            self.fails(errno.EINVAL, os.readlink, self.a / "new/old")
        subprocess.run(["umount", self.a / "new/old/x"], check=True)

    def test_open_directory_follows(self):
        (self.a / "old/x").mkdir(parents=True)
        fd = self.open(self.a / "old/x", os.O_RDONLY)
        self.move("x")
        os.rename(self.a / "new/x", self.a / "x")
        self.assert_path(self.a / "x", fd)


class ReplacedNames(Case):
    """Mount a has just used a name when mount b gives it to another inode."""

    def each_replacement(self, make):
        """Yields a path on mount a and on mount b. make(path, text) creates the old and the new inode."""
        for way in "overwritten", "backed up", "parent renamed", "parent removed":
            here, there = self.a / way, self.b / way
            (here / "parent").mkdir(parents=True)
            make(here / "parent/name", "old")
            (there / "next").mkdir()
            make(there / "next/name", "newer")
            os.listdir(here / "parent")
            os.lstat(here / "parent/name")
            if way == "parent renamed":
                os.rename(there / "parent", there / "backup")
            elif way == "parent removed":
                shutil.rmtree(there / "parent")
            elif way == "backed up" or (there / "parent/name").is_dir():
                os.rename(there / "parent/name", there / "backup")
            moved = "" if way.startswith("parent") else "name"
            os.rename(there / "next" / moved, there / "parent" / moved)
            yield here / "parent/name", there / "parent/name"

    def check(self, condition, *makers):
        for make in makers or (self.file,):
            self.a, self.b = self.a / make.__name__, self.b / make.__name__
            for here, there in self.each_replacement(make):
                self.assertTrue(condition(here, there), here)

    def file(self, path, text):
        path.write_text(text)
        os.setxattr(path, "user." + text, b"")

    def directory(self, path, text):
        path.mkdir()
        os.setxattr(path, "user." + text, b"")

    def test_read(self):
        self.check(lambda here, _: here.read_text() == "newer")

    def test_append(self):
        def append(here, there):
            with open(here, "a") as file:
                file.write("!")
            return there.read_text() == "newer!"

        self.check(append)

    def test_stat(self):
        self.check(lambda here, there: here.stat().st_ino == there.stat().st_ino, self.file, self.directory)

    def test_listxattr(self):
        self.check(lambda here, _: os.listxattr(here) == ["user.newer"], self.file, self.directory)

    def test_changes(self):
        def change(here, there):
            os.chmod(here, 0o751)
            os.chown(here, 12, 34)
            os.setxattr(here, "user.added", b"")
            os.removexattr(here, "user.newer")
            os.utime(here, (1, 2))
            s = there.stat()
            return (s.st_mode & 0o777, s.st_uid, s.st_mtime, os.listxattr(there)) == (0o751, 12, 2, ["user.added"])

        self.check(change, self.file, self.directory)

    def test_truncate(self):
        self.check(lambda here, there: os.truncate(here, 1) or there.read_text() == "n")

    def test_link(self):
        self.check(lambda here, there: os.link(here, f"{here}2") or os.path.samefile(there, f"{there}2"))

    def test_rename(self):
        self.check(lambda here, there: os.rename(here, f"{here}2") or Path(f"{there}2").read_text() == "newer")

    def test_opendir(self):
        def filled(path, text):
            (path / text).mkdir(parents=True)

        self.check(lambda here, _: os.listdir(here) == ["newer"], filled)

    def test_access_and_exec(self):
        def script(path, text):
            path.write_text("#!/bin/sh\necho " + text)
            path.chmod(0o644 if text == "old" else 0o755)

        self.check(lambda here, _: os.access(here, os.X_OK) and subprocess.check_output([here]) == b"newer\n", script)

    def test_readlink_of_a_former_file(self):
        def link(path, text):
            path.touch() if text == "old" else path.symlink_to(text)

        self.check(lambda here, _: os.readlink(here) == "newer", link)

    def test_other_name_of_a_hard_link_is_replaced(self):
        self.here.write_text("kept")
        os.link(self.here, self.a / "other")
        os.listdir(self.a)
        (self.b / "other").unlink()
        (self.b / "other").write_text("new")
        self.assertEqual(("kept", "new"), (self.here.read_text(), (self.a / "other").read_text()))

    def test_names_that_are_replaced_during_the_calls(self):
        done = threading.Event()

        def replace(name, make):
            while not done.is_set():
                temporary = self.b / str(threading.get_ident())
                make(temporary)
                temporary.rename(self.b / name)

        makers = [("file", os.mknod)] * 4 + [("link", lambda path: path.symlink_to("file"))]
        for name, make in dict(makers).items():
            make(self.b / name)
        with ThreadPoolExecutor(len(makers)) as pool:
            writers = [pool.submit(replace, *maker) for maker in makers]
            try:
                for _ in range(12):
                    self.assertEqual("", (self.a / "link").read_text())
                    os.listxattr(self.here)
                    open(self.here, "r+").close()
                    self.here.chmod(0o600)
                    os.truncate(self.here, 0)
                    os.setxattr(self.here, "user.key", b"")
            finally:
                done.set()
            for writer in writers:
                writer.result()

    def test_directory_that_this_mount_created_is_replaced(self):
        self.a.rmdir()
        self.assertFalse(self.a.exists())
        self.a.mkdir()
        self.b.rmdir()
        self.assertFalse(self.a.exists())


class Rights(Case):
    """Mount b withdraws a right. Mount a keeps getting fresh attributes of the inode, under ever new names."""

    @contextlib.contextmanager
    def as_nobody(self):
        libc.setfsuid(NOBODY["user"])
        libc.setfsgid(NOBODY["group"])
        try:
            yield
        finally:
            libc.setfsuid(0)
            libc.setfsgid(0)

    def may_read(self, path, directory=None):
        try:
            with self.as_nobody():
                os.close(os.open(path, os.O_RDONLY, dir_fd=directory))
            return True
        except PermissionError:
            return False

    def new_names(self, name, give=os.rename):
        for n in itertools.count():
            give(self.b / name, self.b / str(n))
            name = str(n)
            yield self.a / name

    def check_directory(self, attempt):
        """attempt(path, descriptor) tries to read the file in a directory."""
        withdrawals = {
            "entry": (lambda d: os.setxattr(d, ACCESS_ACL, acl(5)), lambda d: os.setxattr(d, ACCESS_ACL, acl(4))),
            "denial": (lambda d: d.chmod(0o775), lambda d: os.setxattr(d, ACCESS_ACL, acl(0, other=5))),
            "mode": (lambda d: d.chmod(0o755), lambda d: d.chmod(0o750)),
            "owner": (lambda d: os.chown(d, NOBODY["user"], 0), lambda d: os.chown(d, 0, 0)),
        }
        top = self.a, self.b
        for kind, (grant, withdraw) in withdrawals.items():
            with self.subTest(kind):
                self.a, self.b = (path / kind for path in top)
                self.b.mkdir()
                (self.b / "team").mkdir(0o700)
                (self.b / "team/file").touch()
                grant(self.b / "team")
                descriptor = self.open(self.a / "team", os.O_RDONLY)
                self.assertTrue(attempt(self.a / "team", descriptor))
                withdraw(self.b / "team")
                names = self.new_names("team")
                self.eventually(lambda: not attempt(next(names), descriptor))

    def test_renamed_directory(self):
        self.check_directory(lambda path, _: self.may_read(path / "file"))

    def test_listed_directory(self):
        self.check_directory(lambda path, _: os.listdir(path.parent) and self.may_read(path / "file"))

    def test_open_directory(self):
        self.check_directory(lambda path, descriptor: path.exists() and self.may_read("file", descriptor))

    def test_working_directory(self):
        def attempt(path, descriptor):
            path.stat()
            with contextlib.chdir(descriptor):
                return self.may_read("file")

        self.check_directory(attempt)

    def test_hard_link(self):
        self.there.touch(0o600)
        os.setxattr(self.there, ACCESS_ACL, acl(4))
        self.assertTrue(self.may_read(self.here))
        os.setxattr(self.there, ACCESS_ACL, acl(0))
        names = self.new_names("file", os.link)
        self.eventually(lambda: not self.may_read(next(names)))

    def test_default_acl(self):
        (self.b / "team").mkdir()
        os.setxattr(self.b / "team", DEFAULT_ACL, acl(7))
        self.assertEqual(acl(7), os.getxattr(self.a / "team", DEFAULT_ACL))
        os.setxattr(self.b / "team", DEFAULT_ACL, acl(0))
        (self.a / "team/file").touch()
        self.assertFalse(self.may_read(self.b / "team/file"))
        names = self.new_names("team")
        self.eventually(lambda: os.getxattr(next(names), DEFAULT_ACL) == acl(0))


class Attributes(Case):
    def test_default_acl_replaces_the_umask_and_is_enforced(self):
        os.setxattr(self.a, DEFAULT_ACL, acl(6))
        self.here.touch(0o666)
        self.assertEqual(0o660, stat.S_IMODE(self.there.stat().st_mode))
        append = ["sh", "-c", f"echo text >>{self.here}"]
        self.assertEqual(0, subprocess.call(append, **NOBODY))
        self.here.chmod(0o640)
        self.assertNotEqual(0, subprocess.call(append, stderr=subprocess.DEVNULL, **NOBODY))

    def test_append_drops_capabilities_but_a_later_setcap_stays(self):
        capability = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)
        fd = self.open(self.here, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        os.setxattr(fd, "security.capability", capability)
        os.write(fd, b"text")
        self.assertEqual([], os.listxattr(fd))
        os.setxattr(fd, "security.capability", capability)
        os.fsync(fd)
        self.assertEqual(["security.capability"], os.listxattr(self.there))

    def test_blocks_leave_out_holes(self):
        fd = self.open(self.here)
        os.pwrite(fd, bytes(8192), 100 * MIB)
        self.assertEqual(16, os.fstat(fd).st_blocks)
        os.fsync(fd)
        self.assertEqual((16, 16), (os.fstat(fd).st_blocks, self.there.stat().st_blocks))

    def test_ctime_stays_after_a_journaled_fsync(self):
        fd = self.open(self.here)
        for i in range(12):
            os.pwrite(fd, b"record", i * 4096)
            os.fsync(fd)
        synced = os.fstat(fd).st_ctime_ns
        self.assertEqual(synced, self.there.stat().st_ctime_ns)
        os.close(os.dup(fd))
        self.assertEqual(synced, self.there.stat().st_ctime_ns)

    def test_noappend(self):
        self.here.write_text("abc")
        fd = self.open(self.here, os.O_WRONLY | os.O_APPEND)
        try:
            os.pwritev(fd, [b"X"], 1, 0x20)
        except OSError as e:  # before Linux 6.9
            self.assertEqual(errno.EOPNOTSUPP, e.errno)
        else:
            self.assertEqual("aXc", self.here.read_text())


unittest.main(verbosity=2)

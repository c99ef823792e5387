package PVE::Storage::Custom::AshlarPlugin;

# The storage type "ashlar" of Proxmox VE; see docs/use/PROXMOX.md.
#
# Each disk is the volume PREFIX + its name. A linked clone is listed as TEMPLATE/NAME, from which Proxmox learns that
# the template is in use.
#
# Several storages, also of different Proxmox clusters, may share a prefix. So each disk is assigned to its storage, as
# the volume's manager "proxmox:CLUSTER-ID/STORAGE", and no other storage lists or changes it. A disk without a manager
# belongs to the first storage that uses it, or that removes it while a guest has it attached.
#
# Proxmox tells a plugin of neither a migration nor a failover. So a virtual machine's disk is mapped with --movable:
# the node that has activated it last takes it with its first write, which fences the others. A container's disk is
# mapped exclusively, because the node caches its file system before it writes.
#
# The link RUN_DIRECTORY/STORAGE/NAME[@SNAPSHOT] leads to the device. It exists from before a mapping is made until that
# is removed, so a disk without a link needs no command to be deactivated.

use 5.036;

use parent qw(PVE::Storage::Plugin);

use Fcntl qw(O_CREAT O_EXCL O_WRONLY);
use File::Basename qw(dirname);
use File::Path qw(make_path);
use JSON ();
use List::Util qw(any min);
use POSIX ();
use PVE::Storage::Custom::Ashlar::Command qw(attempt decode run without_alarm);
use PVE::Tools ();

our $RUN_DIRECTORY = '/run/ashlar-proxmox';
our $NODES_DIRECTORY = '/etc/pve/nodes';

# Whether listings include the disks of other storages, whose names are not free.
our $LIST_FOREIGN_DISKS = 0;

# Proxmox asks all storages for their status in turn, every 10 s, and shows the node as unknown if that stalls.
our $STATUS_SECONDS = 4;
my $STATUS_CACHE_SECONDS = 25;

my $NEWEST_API = 17;
my $TEMPLATE_SNAPSHOT = '__base__';
my $STREAM_FORMAT = 'raw+size';
my $NAME = qr/(?:vm|base)-\d+-[\w.+-]+/a;

# Otherwise a migration would copy each disk within the cluster, and remove the original.
push @PVE::Storage::Plugin::SHARED_STORAGE, 'ashlar';

# Proxmox warns of any version but its own.
sub api (@) { return min(PVE::Storage::APIVER(), $NEWEST_API) }

sub type (@) { return 'ashlar' }

sub plugindata (@) {
    return {
        content => [{ images => 1, rootdir => 1 }, { images => 1, rootdir => 1 }],
        format => [{ raw => 1 }, 'raw'],
        'sensitive-properties' => {},
    };
}

# All plugins share one namespace of properties.
sub properties (@) {
    my $text = sub ($pattern, $description) { +{ type => 'string', pattern => $pattern, description => $description } };
    return {
        'ashlar-cluster' => $text->('\S+', 'Addresses of the masters. Default: the cluster that the node has joined.'),
        'ashlar-credentials' => $text->('/.+', 'Directory with the credentials, on each node.'),
        'ashlar-prefix' => $text->('[A-Za-z0-9_][A-Za-z0-9_.-]{0,39}', 'Start of the name of each volume.'),
        'ashlar-policy' => $text->('\S+', 'Redundancy of new disks, such as rs-4-2.'),
        'ashlar-io-timeout' => $text->('[1-9][0-9]*(?:s|min|h|d)', 'How long I/O waits for the cluster. Default: 1h.'),
    };
}

sub options (@) {
    my @optional = qw(ashlar-cluster ashlar-credentials ashlar-policy ashlar-io-timeout);
    push @optional, qw(bwlimit content disable format nodes shared);
    return { 'ashlar-prefix' => { optional => 1, fixed => 1 }, map { $_ => { optional => 1 } } @optional };
}

# Names

sub parse_volname ($class, $volname, @) {
    my ($template, $name) = $volname =~ m{\A(?:(?=base-)($NAME)/)?($NAME)\z}
        or die "'$volname' is not a name for an Ashlar disk; use vm-ID-NAME, with letters, digits and _.+-\n";
    my ($owner, $template_owner) = map { defined && /-(\d+)-/ ? $1 : undef } $name, $template;
    return ('images', $name, $owner, $template, $template_owner, $name =~ /\Abase-/ ? 1 : 0, 'raw');
}

my sub is_template ($volname) { return (__PACKAGE__->parse_volname($volname))[5] }

# NAME or NAME@SNAPSHOT.
my sub short_name ($volname, $snapshot = undef) {
    my $name = (__PACKAGE__->parse_volname($volname))[1];
    return $name if !length $snapshot;
    my ($checked) = $snapshot =~ /\A(\w[\w.+-]*)\z/a or die "'$snapshot' is not a name for an Ashlar snapshot\n";
    return "$name\@$checked";
}

my sub prefix ($scfg) { return $scfg->{'ashlar-prefix'} // q{} }

my sub volume ($scfg, $volname, $snapshot = undef) { return prefix($scfg) . short_name($volname, $snapshot) }

my sub storage_id ($storeid) {
    my ($checked) = $storeid =~ /\A(\w[\w.-]*)\z/a or die "'$storeid' is not a storage ID\n";
    return $checked;
}

my sub directory ($storeid) { return "$RUN_DIRECTORY/" . storage_id($storeid) }

my sub device_link ($storeid, $volname, $snapshot = undef) {
    return directory($storeid) . q{/} . short_name($volname, $snapshot);
}

# A random ID in the file system that the nodes share. A cluster's name is not unique, and a single node has none.
my sub cluster_id () {
    my $path = dirname($NODES_DIRECTORY) . '/ashlar-cluster-id';
    if (!-e $path) {
        open my $random, '<:raw', '/dev/urandom' or die "Cannot open /dev/urandom: $!\n";
        read $random, my $bytes, 8 or die "Cannot read /dev/urandom: $!\n";
        close $random or die "Cannot close /dev/urandom: $!\n";
        if (sysopen my $file, $path, O_WRONLY | O_CREAT | O_EXCL) {
            print {$file} unpack('H*', $bytes), "\n" or die "Cannot write $path: $!\n";
            close $file or die "Cannot write $path: $!\n";
        } elsif (!$!{EEXIST}) {
            die "Cannot create $path: $!\n";
        }
    }
    my ($id) = PVE::Tools::file_get_contents($path) =~ /\A([0-9a-f]{16})\s*\z/
        or die "$path has no ID; try again, and remove the file if it stays empty\n";
    return $id;
}

my sub manager ($storeid) { return 'proxmox:' . cluster_id() . q{/} . storage_id($storeid) }

my sub managed ($storeid) { return '--manager=' . manager($storeid) }

# Dies if the disk belongs to another storage.
my sub claim ($storeid, $scfg, $volname, %options) {
    run($scfg, ['volume', 'assign', volume($scfg, $volname), manager($storeid)], unlimited => 1, %options);
    return;
}

my sub policy ($scfg) { return $scfg->{'ashlar-policy'} ? "--policy=$scfg->{'ashlar-policy'}" : () }

# Untaints a count, which Proxmox may pass to another program.
my sub number ($value) {
    my ($digits) = ($value // q{}) =~ /\A(\d+)\z/a or die "Ashlar's answer lacks a number; update ashlar-proxmox\n";
    return 0 + $digits;
}

sub path ($class, $scfg, $volname, $storeid, $snapshot = undef, @) {
    my ($type, undef, $owner) = $class->parse_volname($volname);
    my $link = device_link($storeid, $volname, $snapshot);
    return wantarray ? ($link, $owner, $type) : $link;
}

sub qemu_blockdev_options ($class, $scfg, $storeid, $volname, $machine = undef, $options = undef, @) {
    return { driver => 'host_device', filename => device_link($storeid, $volname, $options->{'snapshot-name'}) };
}

# The storage

# Reports a wrong address or wrong credentials, unless the storage may be meant for other nodes.
sub on_add_hook ($class, $storeid, $scfg, @) {
    run($scfg, ['df']) if !$scfg->{disable} && !$scfg->{nodes};
    return;
}

sub activate_storage ($class, $storeid, @) {
    make_path(directory($storeid));
    return 1;
}

sub get_identity ($class, $scfg, @) {
    return run($scfg, ['status'])->{clusterHex} . q{/} . prefix($scfg);
}

# The cache also holds a failure, so that an outage does not delay every round.
sub status ($class, $storeid, $scfg, @) {
    my $cache = directory($storeid) . '/.status';
    my $age = time - ((stat $cache)[9] // 0);
    my $answer = abs $age < $STATUS_CACHE_SECONDS ? decode(PVE::Tools::file_get_contents($cache)) : undef;
    if (!$answer) {
        $answer = eval { run($scfg, ['df'], seconds => $STATUS_SECONDS) } // { error => "$@" };
        make_path(directory($storeid));
        PVE::Tools::file_set_contents($cache, JSON::encode_json($answer));
    }
    die "storage '$storeid' is unavailable: " . ($answer->{error} =~ s/\s+\z//r) . "\n" if exists $answer->{error};
    my ($total, $free) = map { number($answer->{$_}) } qw(usableBytes usableFreeBytes);
    return ($total, $free, $total - $free, 1);
}

# Listing

# The disks whose names begin with $start. An unreadable volume hides no other.
my sub disks ($scfg, $start) {
    my $prefix = prefix($scfg);
    my $result = attempt($scfg, ['volume', 'list', "--prefix=$prefix$start"], unlimited => 1);
    my $volumes = decode($result->{output}) // die "$result->{message}\n";
    warn "$result->{message}\n" if $result->{code};
    my @disks;
    for my $volume (@$volumes) {
        my ($name) = $volume->{name} =~ /\A\Q$prefix\E($NAME)\z/ or next;
        my ($template) = ($volume->{origin} // q{}) =~ /\A\Q$prefix\E(?=base-)($NAME)\@$TEMPLATE_SNAPSHOT\z/;
        push @disks, {
            name => $name,
            manager => $volume->{manager},
            parent => $template,
            vmid => (__PACKAGE__->parse_volname($name))[2],
            format => 'raw',
            size => number($volume->{sizeBytes}),
            used => number($volume->{usedBytes}),
        };
    }
    return @disks;
}

my sub find_disk ($scfg, $volname) {
    my $name = short_name($volname);
    my ($disk) = grep { $_->{name} eq $name } disks($scfg, $name);
    return $disk;
}

my sub under_template ($template, $name) { return $template ? "$template/$name" : $name }

sub list_images ($class, $storeid, $scfg, $vmid = undef, $volids = undef, @) {
    my @images;
    for my $disk (disks($scfg, q{})) {
        next if !$LIST_FOREIGN_DISKS && defined $disk->{manager} && $disk->{manager} ne manager($storeid);
        my $volid = "$storeid:" . under_template($disk->{parent}, $disk->{name});
        my $wanted = $volids ? any { $_ eq $volid } @$volids : !defined $vmid || $disk->{vmid} eq $vmid;
        push @images, { volid => $volid, map { $_ => $disk->{$_} } qw(vmid format size used) } if $wanted;
    }
    return \@images;
}

# Proxmox's time limit of a few seconds is meant for qemu-img, and would fail tasks on a busy node.
sub volume_size_info ($class, $scfg, $storeid, $volname, @) {
    my $disk = find_disk($scfg, $volname) // die "Cannot find the disk '$storeid:$volname'\n";
    return wantarray ? $disk->@{qw(size format used parent)} : $disk->{size};
}

sub volume_has_feature ($class, $scfg, $feature, $storeid, $volname, $snapshot = undef, @) {
    my %features = (
        disk => [qw(copy rename snapshot sparseinit template)],
        template => [qw(clone copy sparseinit)],
        snapshot => [qw(clone copy snapshot)],
    );
    my $kind = $snapshot ? 'snapshot' : is_template($volname) ? 'template' : 'disk';
    return (any { $_ eq $feature } $features{$kind}->@*) ? 1 : 0;
}

# Mapping

my sub sharing ($volname) {
    my $owner = (__PACKAGE__->parse_volname($volname))[2];
    my @containers = glob "'$NODES_DIRECTORY'/*/lxc/$owner.conf";
    return @containers ? () : '--movable';
}

sub map_volume ($class, $storeid, $scfg, $volname, $snapshot = undef, @) {
    my $link = device_link($storeid, $volname, $snapshot);
    my $read_only = $snapshot || is_template($volname);
    my @map = ('volume', 'map', volume($scfg, $volname, $snapshot), $read_only ? '--read-only' : sharing($volname));
    push @map, "--link=$link", '--io-timeout=' . ($scfg->{'ashlar-io-timeout'} // '1h');
    claim($storeid, $scfg, $volname) if !-b $link;
    make_path(directory($storeid));
    symlink 'not-mapped', $link or $!{EEXIST} or die "Cannot create $link: $!\n";
    run($scfg, \@map, unlimited => 1);
    return $link;
}

sub unmap_volume ($class, $storeid, $scfg, $volname, $snapshot = undef, @) {
    my $link = device_link($storeid, $volname, $snapshot);
    return 1 if !-l $link;
    run($scfg, ['volume', 'unmap', volume($scfg, $volname, $snapshot)], tolerate => 'missing');
    unlink $link or $!{ENOENT} or die "Cannot remove $link: $!\n";
    return 1;
}

sub activate_volume ($class, $storeid, $scfg, $volname, $snapshot = undef, @) {
    $class->map_volume($storeid, $scfg, $volname, $snapshot);
    return 1;
}

sub deactivate_volume ($class, $storeid, $scfg, $volname, $snapshot = undef, @) {
    return $class->unmap_volume($storeid, $scfg, $volname, $snapshot);
}

# Proxmox leaves disks and snapshots active after many tasks. Ashlar recalls those from all nodes, but on this one their
# links go too, and an error can name the process that uses a device.
my sub unmap_with_snapshots ($storeid, $scfg, $volname) {
    my $link = device_link($storeid, $volname);
    for my $snapshot ((map { /\@([^@]+)\z/ } glob "'$link'\@*"), undef) {
        __PACKAGE__->unmap_volume($storeid, $scfg, $volname, $snapshot);
    }
    return;
}

# Disks

my sub require_owner ($name, $vmid) {
    die "'$name' is not a name for a disk of guest $vmid; use vm-$vmid-NAME\n" if $name !~ /\Avm-\Q$vmid\E-/;
    return short_name($name);
}

my sub new_name ($storeid, $scfg, $vmid, $name = undef) {
    local $LIST_FOREIGN_DISKS = 1;
    $name ||= without_alarm(sub { __PACKAGE__->find_free_diskname($storeid, $scfg, $vmid, 'raw') });
    return require_owner($name, $vmid);
}

sub alloc_image ($class, $storeid, $scfg, $vmid, $format, $name, $kib, @) {
    die "Ashlar stores only raw disks, not $format\n" if $format ne 'raw';
    $name = new_name($storeid, $scfg, $vmid, $name);
    # Proxmox computes some sizes by division, so they may have a fraction.
    my $bytes = number(POSIX::ceil($kib)) * 1024;
    run($scfg, ['volume', 'create', volume($scfg, $name), $bytes, policy($scfg), managed($storeid)], locked => 1);
    return $name;
}

# An "unused" entry proves nothing, because a rescan makes one for each listed disk with the guest's number.
my sub is_attached ($storeid, $volname) {
    my (undef, $name, $owner) = __PACKAGE__->parse_volname($volname);
    my $disk = qr{\Q$storeid\E:(?:$NAME/)?\Q$name\E};
    my $entry = qr{^(?!unused)\w+:[ ](?:.*[,=])?$disk(?![^,\n])}m;
    return any { PVE::Tools::file_get_contents($_) =~ $entry } glob "'$NODES_DIRECTORY'/*/*/$owner.conf";
}

sub free_image ($class, $storeid, $scfg, $volname, @) {
    claim($storeid, $scfg, $volname, locked => 1, tolerate => 'missing') if is_attached($storeid, $volname);
    unmap_with_snapshots($storeid, $scfg, $volname);
    my @remove = ('volume', 'rm', volume($scfg, $volname), '--with-snapshots', '--discard', managed($storeid));
    run($scfg, \@remove, tolerate => 'missing', locked => 1);
    return;
}

sub volume_resize ($class, $scfg, $storeid, $volname, $bytes, $running = 0, $snapshot = undef, @) {
    die "A snapshot or a template cannot be resized; resize a clone\n" if $snapshot || is_template($volname);
    claim($storeid, $scfg, $volname);
    run($scfg, ['volume', 'resize', volume($scfg, $volname), number($bytes)], unlimited => 1);
    # This waits until the device has grown, which qemu and resize2fs need next.
    $class->map_volume($storeid, $scfg, $volname) if -b device_link($storeid, $volname);
    return;
}

my sub rename_disk ($storeid, $scfg, $volname, $name) {
    claim($storeid, $scfg, $volname, locked => 1, tolerate => 'missing');    # an interrupted rename has moved it
    unmap_with_snapshots($storeid, $scfg, $volname);
    run($scfg, ['volume', 'rename', volume($scfg, $volname), volume($scfg, $name)], locked => 1);
    return under_template((__PACKAGE__->parse_volname($volname))[3], $name);
}

sub rename_volume ($class, $scfg, $storeid, $volname, $vmid, $name = undef, @) {
    $name = $name ? short_name($name) : new_name($storeid, $scfg, $vmid);
    return "$storeid:" . rename_disk($storeid, $scfg, $volname, $name);
}

# Templates and clones

sub create_base ($class, $storeid, $scfg, $volname, @) {
    die "'$volname' is a template already\n" if is_template($volname);
    return rename_disk($storeid, $scfg, $volname, short_name($volname) =~ s/\Avm-/base-/r);
}

# A template is never mapped for writing, so its snapshot can wait for the first clone.
sub clone_image ($class, $scfg, $storeid, $volname, $vmid, $snapshot = undef, @) {
    my $template = $snapshot ? undef : short_name($volname);
    my $origin = volume($scfg, $volname, $snapshot || $TEMPLATE_SNAPSHOT);
    die "'$volname' is not a template; clone one of its snapshots\n" if $template && !is_template($volname);
    claim($storeid, $scfg, $volname, locked => 1);
    if ($template) {
        run($scfg, ['volume', 'snapshot', 'create', $origin], tolerate => 'exists', locked => 1);
    }
    my $name = new_name($storeid, $scfg, $vmid);
    run($scfg, ['volume', 'clone', $origin, volume($scfg, $name), managed($storeid)], locked => 1);
    return under_template($template, $name);
}

# Snapshots

sub volume_qemu_snapshot_method (@) { return 'storage' }

# A container's file system is in the cache of the host.
sub volume_snapshot_needs_fsfreeze (@) { return 1 }

# Later snapshots survive a rollback.
sub volume_rollback_is_possible (@) { return 1 }

sub volume_snapshot ($class, $scfg, $storeid, $volname, $snapshot, @) {
    my $name = volume($scfg, $volname, $snapshot);
    claim($storeid, $scfg, $volname);
    run($scfg, ['volume', 'snapshot', 'create', $name], unlimited => 1);
    return;
}

# Proxmox has told its user that the present state is lost, so a state that cannot be kept is no obstacle.
sub volume_snapshot_rollback ($class, $scfg, $storeid, $volname, $snapshot, @) {
    my @rollback = ('volume', 'rollback', volume($scfg, $volname, $snapshot));
    claim($storeid, $scfg, $volname, tolerate => 'missing');
    $class->unmap_volume($storeid, $scfg, $volname);
    my $result = attempt($scfg, \@rollback, unlimited => 1);
    return if !$result->{code};
    die "$result->{message}\n" if !any { $_ eq $result->{reason} } qw(no-space damaged);
    run($scfg, [@rollback, '--discard'], unlimited => 1);
    return;
}

sub volume_snapshot_delete ($class, $scfg, $storeid, $volname, $snapshot, @) {
    $class->unmap_volume($storeid, $scfg, $volname, $snapshot);
    my $name = volume($scfg, $volname, $snapshot);
    claim($storeid, $scfg, $volname, tolerate => 'missing');
    run($scfg, ['volume', 'snapshot', 'rm', $name], tolerate => 'missing', unlimited => 1);
    return;
}

# Streams: the size in bytes as a little-endian 64-bit number, and then every byte of the disk

sub volume_export_formats ($class, $scfg, $storeid, $volname, $snapshot = undef, $since = undef, $all = 0, @) {
    return defined $since || $all ? () : ($STREAM_FORMAT);
}

sub volume_import_formats ($class, @arguments) { return $class->volume_export_formats(@arguments) }

my sub require_plain_stream ($format, $since, $all) {
    die "Ashlar transfers only whole disks without their snapshots, as $STREAM_FORMAT\n"
        if $format ne $STREAM_FORMAT || defined $since || $all;
    return;
}

sub volume_export ($class, $scfg, $storeid, $stream, $volname, $format, $snapshot, $since, $all, @) {
    require_plain_stream($format, $since, $all);
    my $volume = volume($scfg, $volname, $snapshot);
    my $header = pack 'Q<', number(run($scfg, ['volume', 'info', $volume], unlimited => 1)->{sizeBytes});
    syswrite $stream, $header or die "Cannot export '$volname': $!\n";
    run($scfg, ['volume', 'export', $volume, q{-}], unlimited => 1, output => $stream);
    return;
}

sub volume_import ($class, $scfg, $storeid, $stream, $volname, $format, $snapshot, $since, $all, $may_rename = 0, @) {
    require_plain_stream($format, $since, $all);
    my (undef, $name, $owner) = $class->parse_volname($volname);
    if (find_disk($scfg, $name)) {
        die "The disk '$storeid:$name' exists already\n" if !$may_rename;
        $name = new_name($storeid, $scfg, $owner);
    }
    my $header = q{};
    while (length $header < 8) {
        sysread $stream, $header, 8 - length $header, length $header or die "The stream of '$volname' has no size\n";
    }
    my $volume = volume($scfg, $name);
    my @import = ('volume', 'import', '--format=raw', policy($scfg), managed($storeid), q{-}, $volume);
    run($scfg, \@import, unlimited => 1, input => $stream);

    my ($expected, $received) = (unpack('Q<', $header), scalar $class->volume_size_info($scfg, $storeid, $name));
    if ($received < $expected) {
        $class->free_image($storeid, $scfg, $name);
        die "The stream of '$volname' ended after $received of $expected bytes; repeat the transfer\n";
    }
    return "$storeid:$name";
}

1;

# Proxmox's other tasks, each in its order of calls, and their failures.

use 5.036;

use autodie qw(open close);
use Nodes qw(content fails on open_disk plugin scratch shell silent_cluster store);
use Test::More;

my $scfg = { 'ashlar-prefix' => 'pve-tasks.', 'ashlar-policy' => 'rs-2-1', 'ashlar-io-timeout' => '2min' };
my @storage = ('pool', $scfg);
my @reversed = reverse @storage;
my $MIB = 1 << 20;

sub allocate ($vmid, $mib = 8) { return plugin->alloc_image(@storage, $vmid, 'raw', undef, $mib * 1024) }

sub activate ($disk, $snapshot = undef) {
    plugin->activate_volume(@storage, $disk, $snapshot, {}, undef);
    return scalar plugin->path($scfg, $disk, 'pool', $snapshot);
}

sub volids (@filter) { return [map { $_->{volid} } plugin->list_images(@storage, @filter)->@*] }

sub device_bytes ($path) { return 0 + shell("blockdev --getsize64 '$path'") }

# Those of this node's only mapping.
sub processes () {
    return (shell(q{ashlar volume mapped --json | jq -j '.[] | "\(.pid) \(.gatewayPid)"'}) =~ /\A(\d+ \d+)\z/)[0];
}

subtest 'a container is backed up from a snapshot, grows, and fails over' => sub {
    on 'a';
    shell 'mkdir -p ' . scratch . '/nodes/a/lxc; touch ' . scratch . '/nodes/a/lxc/200.conf';
    my $disk = allocate(200, 32);
    my ($device, $root, $backup) = (activate($disk), scratch . '/root', scratch . '/backup');
    is plugin->map_volume(@storage, $disk), $device, 'mapping returns the path';
    shell "mkdir $root $backup; mkfs.ext4 -q $device; mount $device $root; echo before >$root/file; fsfreeze -f $root";
    plugin->volume_snapshot(@reversed, $disk, 'vzdump');
    shell "fsfreeze -u $root; echo after >$root/file";
    my $snapshot = activate($disk, 'vzdump');
    is shell("mount -o ro,noload $snapshot $backup; cat $backup/file"), "before\n", 'the snapshot has the frozen state';
    fails sub { plugin->volume_snapshot_delete(@reversed, $disk, 'vzdump') }, qr/in use/, 'it stays while mounted';
    shell "umount $backup";
    plugin->volume_snapshot_delete(@reversed, $disk, 'vzdump');
    ok !-l $snapshot, 'removing it unmaps it';

    plugin->volume_resize(@reversed, $disk, 48 * $MIB, 0);
    is device_bytes($device), 48 * $MIB, 'the mounted device has grown';
    fails sub { plugin->volume_resize(@reversed, $disk, $MIB, 0) }, qr/Shrinking/, 'it never shrinks';
    fails sub { plugin->deactivate_volume(@storage, $disk) }, qr/in use/, 'a failed unmap is reported';
    fails sub { plugin->free_image(@storage, $disk) }, qr/in use/, 'and keeps the disk';
    on 'b';
    fails sub { activate($disk) }, qr/attached by/, 'no other node can map it';

    on 'a';
    shell "umount $root";
    my $pids = processes();
    shell "kill -STOP $pids";
    on 'b';
    my $successor = activate($disk);
    shell "kill -CONT $pids";
    fails sub { store $device, 'stale' }, qr/Failed/, 'a node that wakes is fenced before its successor has written';
    is shell("mount $successor $root; cat $root/file; umount $root"), "after\n", 'the container starts on the other node';
    plugin->free_image(@storage, $disk);
    on 'a';
    plugin->deactivate_volume(@storage, $disk);
};

subtest 'a migration fails, another succeeds, and the node of the guest freezes' => sub {
    on 'a';
    my $disk = allocate(300);
    my $on_a = activate($disk);
    my $guest = open_disk($on_a);
    plugin->volume_resize(@reversed, $disk, 16 * $MIB, 1);
    is device_bytes($on_a), 16 * $MIB, 'a disk grows before its first write';
    store $on_a, 'one';
    on 'b';
    is content(activate($disk)), 'one', 'the target reads';
    fails sub { plugin->free_image(@storage, $disk) }, qr/attached/, 'and cannot remove the disk of a running guest';
    plugin->deactivate_volume(@storage, $disk);
    on 'a';
    activate($disk);    # as a backup of the running guest does
    store $on_a, 'two';

    on 'b';
    my $on_b = activate($disk);
    store $on_b, 'three';
    $guest = open_disk($on_b);
    my $pids = processes();
    shell "kill -STOP $pids";
    on 'a';
    is content(activate($disk)), 'three', 'a node that missed its deactivation gets a new mapping';
    store $on_a, 'four';
    shell "kill -CONT $pids";
    fails sub { store $on_b, 'stale' }, qr/Failed/, 'the woken node cannot write';
    is content($on_a), 'four', 'and has changed nothing';
    undef $guest;
    on 'b';
    plugin->deactivate_volume(@storage, $disk);
    on 'a';
    plugin->free_image(@storage, $disk);
};

subtest 'the mappings that a clone and an offline migration leave behind block no other node' => sub {
    on 'a';
    my ($disk, $clone) = map { allocate($_) } 350, 351;
    plugin->volume_snapshot(@reversed, $disk, 'monday');
    my @links = (activate($disk, 'monday'), activate($clone));
    store $links[1], 'copied';
    on 'b';
    plugin->volume_snapshot_delete(@reversed, $disk, 'monday');
    plugin->free_image(@storage, $_) for $clone, $disk;
    is_deeply [grep { -e } @links], [], 'their links lead nowhere';
    on 'a';
    is allocate(351), $clone, 'the name is used again';
    is content(activate($clone)), q{}, 'for an empty disk';
    plugin->free_image(@storage, $_) for $clone, $disk;
};

subtest 'snapshots form a tree, and a disk changes its owner' => sub {
    on 'a';
    my $disk = allocate(400);
    for my $name (qw(first second)) {
        store activate($disk), $name;
        plugin->volume_snapshot(@reversed, $disk, $name);
        is $PVE::Tools::CALLS[-1]{timeout}, undef, 'a snapshot has no time limit';
    }
    for my $name (qw(first second)) {
        plugin->volume_snapshot_rollback(@reversed, $disk, $name);
        is $PVE::Tools::CALLS[-1]{timeout}, undef, 'a rollback has no time limit';
        is content(activate($disk)), $name, "the rollback to the $name";
    }
    is plugin->clone_image(@reversed, $disk, 401, 'first'), 'vm-401-disk-0', 'a clone of a snapshot has no template';
    activate($disk, 'first');
    is plugin->rename_volume(@reversed, $disk, 401), 'pool:vm-401-disk-1', 'the new owner gets a free name';
    is content(activate('vm-401-disk-1', 'first')), 'first', 'snapshots follow';
    is_deeply volids(400), [], 'the former owner has no disk';
    is_deeply volids(undef, ['pool:vm-401-disk-1']), ['pool:vm-401-disk-1'], 'a list of chosen disks';
    is_deeply plugin->list_images('other', { 'ashlar-prefix' => 'pve-' }), [], 'a shorter prefix sees none of them';
    plugin->free_image(@storage, "vm-401-disk-$_") for 0, 1, 1;
    fails sub { activate('vm-401-cloudinit') }, qr/vm-401-cloudinit/, 'a missing disk cannot be activated';
    fails sub { plugin->volume_size_info(@reversed, 'vm-401-cloudinit') }, qr/Cannot find/, 'and has no size';
    plugin->deactivate_volume(@storage, 'vm-401-cloudinit');
};

subtest 'a template is read-only, and is replaced while another node has it mapped' => sub {
    for my $version (qw(old new)) {
        on 'a';
        my $disk = allocate(500);
        store activate($disk), $version;
        my $template = plugin->create_base(@storage, $disk);
        my @clones = map { plugin->clone_image(@reversed, $template, 501) } 0, 1;
        is plugin->rename_volume(@reversed, $clones[1], 502), "pool:$template/vm-502-disk-0", 'a clone keeps its template';
        is_deeply [plugin->volume_size_info(@reversed, $clones[0])], [8 * $MIB, 'raw', 4096, $template], 'its sizes';
        on 'b';
        my $device = activate($template);
        is content($device), $version, "the $version template";
        fails sub { store $device, 'changed' }, qr/Failed/, 'refuses writes';
        on 'a';
        plugin->free_image(@storage, $_) for $clones[0], 'vm-502-disk-0', $template;
    }
    on 'b';
    plugin->deactivate_volume(@storage, 'base-500-disk-0');
};

subtest 'work under the lock of the storage has no time limit' => sub {
    on 'a';
    local @PVE::Tools::CALLS = ();
    alarm 3600;    # Proxmox allows the holder of the lock 60 s
    my $template = plugin->create_base(@storage, allocate(550));
    plugin->free_image(@storage, $_) for plugin->clone_image(@reversed, $template, 551), $template;
    ok alarm 0, "Proxmox's limit applies again afterwards";
    my @changes = grep { $_->{command} !~ /volume list/ } @PVE::Tools::CALLS;
    is_deeply [map { $_->{command} =~ /volume (\w+)/ } @changes], [qw(create assign rename assign snapshot clone rm rm)],
        'the calls';
    is_deeply [grep { $_->{timeout} || $_->{alarm} } @PVE::Tools::CALLS], [], 'none is limited';
};

subtest 'a disk is exported and imported' => sub {
    on 'a';
    my $disk = plugin->alloc_image(@storage, 600, 'raw', 'vm-600-disk-7', 528);    # the size of an EFI disk
    store activate($disk), 'QFI';
    my $file = scratch . '/stream';
    open my $out, '>', $file;
    plugin->volume_export(@reversed, $out, $disk, 'raw+size', undef, undef, 0);
    close $out;
    is -s $file, 8 + 528 * 1024, 'the stream has a header and the whole disk';
    my $import = sub ($may_rename) {
        open my $in, '<', $file;
        my $volid = plugin->volume_import(@reversed, $in, $disk, 'raw+size', undef, undef, 0, $may_rename);
        close $in;
        return $volid;
    };
    fails sub { $import->(0) }, qr/exists already/, 'an import replaces nothing';
    is $import->(1), 'pool:vm-600-disk-0', 'but may take another name';
    is content(activate('vm-600-disk-0')), 'QFI', 'the content arrives';
    truncate $file, 8 + 4096;
    fails sub { $import->(1) }, qr/ended after 4096 of/, 'a truncated stream is refused';
    is_deeply volids(600), ['pool:vm-600-disk-0', "pool:$disk"], 'and leaves nothing behind';
    is_deeply [plugin->volume_export_formats(@reversed, $disk, undef, undef, 1)], [], 'no format has snapshots';
    plugin->free_image(@storage, $_) for $disk, 'vm-600-disk-0';
};

subtest 'every call fails during an outage, and none reports success or an empty storage' => sub {
    on 'a';
    local $PVE::Storage::Custom::Ashlar::Command::DEFAULT_SECONDS = 3;
    local @PVE::Tools::IMPATIENCE = ('--timeout=2s');
    my ($away, $disk) = (silent_cluster, 'vm-700-disk-0');
    my %calls = (
        activate_volume => ['away', $away, $disk],
        alloc_image => ['away', $away, 700, 'raw', $disk, 4],
        clone_image => [$away, 'away', 'base-700-disk-0', 701],
        create_base => ['away', $away, $disk],
        free_image => ['away', $away, $disk],
        get_identity => [$away, 'away'],
        list_images => ['away', $away],
        on_add_hook => ['away', $away],
        volume_resize => [$away, 'away', $disk, $MIB, 0],
        volume_size_info => [$away, 'away', $disk],
        map { $_ => [$away, 'away', $disk, 'snap'] } qw(volume_snapshot volume_snapshot_delete volume_snapshot_rollback),
    );
    fails sub { plugin->$_($calls{$_}->@*) }, qr/timeout|in time|within/i, $_ for sort keys %calls;
};

like plugin->get_identity(@reversed), qr{\A[[:xdigit:]]+/pve-tasks[.]\z}, 'the identity has the cluster and the prefix';
is_deeply volids(), [], 'no disk is left';
for my $node (qw(a b)) {
    on $node;
    is shell('ashlar volume mapped --json | jq length'), "0\n", "no mapping is left on node $node";
}

done_testing;

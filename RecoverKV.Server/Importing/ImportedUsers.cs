using System.Text;
using System.Text.Unicode;
using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Snapshots;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Server.Importing;

/// <summary>
/// etcd's roles and users, as the state of a new cluster. What cannot be copied exactly is left out with a warning, so
/// that nobody gains a right. Not thread-safe.
/// </summary>
internal sealed class ImportedUsers
{
    /// <summary>The users for whom <c>init</c> makes certificates. etcd may have users of the same names.</summary>
    public const string InitAdmin = "admin", InitPrometheus = "prometheus";

    private readonly List<string> _warnings = [];
    private AccessState _state = AccessState.Empty;

    private long _nextId = AccessState.FirstImportedId;

    /// <summary>What is copied.</summary>
    public AccessState State =>
        _state.IsEmpty ? _state : _state.With(new AccessSwitch(_state.IsEnabled, AccessState.ImportedRevision));

    /// <summary>Who will get into the new cluster.</summary>
    public string AuthenticationNote
    {
        get
        {
            const string open = "authentication is disabled, as in etcd, so every client may do everything";
            var (state, effect) = _state.IsEnabled
                ? ("authentication is enabled, with etcd's users", "add their administrator")
                : (open, LacksRoot(Principal.Root) ? "cannot enable it, because root lacks its role" : "enable it");
            var namesake = LacksRoot(InitAdmin)
                ? $". etcd's user {InitAdmin} does not get the role root, so use `init --admin root`"
                : "";
            return $"note: {state}. In a default key space, nodes with `members` and auth.initial-root {effect}"
                + namesake;
        }
    }

    /// <summary>What is left out, and why.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>Reads them from a running etcd, as they are now, and whether authentication is enabled. It does not
    /// reveal passwords, so only the user of the import has one.</summary>
    /// <exception cref="ImportException">etcd cannot be read.</exception>
    public async Task ReadAsync(IEtcdConnection etcd, CancellationToken cancellation)
    {
        var isEnabled = etcd.Login is not null || await ChecksPasswordsAsync(etcd, cancellation);
        try
        {
            var roles = await etcd.CallAsync<Api.AuthRoleListResponse>(
                "Auth/RoleList", new Api.AuthRoleListRequest(), cancellation);
            foreach (var role in roles.Roles)
                AddRole(role, (await etcd.CallAsync<Api.AuthRoleGetResponse>(
                    "Auth/RoleGet", new Api.AuthRoleGetRequest { Role = role }, cancellation)).Perm);
            var users = await etcd.CallAsync<Api.AuthUserListResponse>(
                "Auth/UserList", new Api.AuthUserListRequest(), cancellation);
            foreach (var user in users.Users)
                AddUser(user, HashOf(user, etcd.Login), (await etcd.CallAsync<Api.AuthUserGetResponse>(
                    "Auth/UserGet", new Api.AuthUserGetRequest { Name = user }, cancellation)).Roles);
        }
        catch (ImportException e) when (e.IsDenied || e.IsUnimplemented)
        {
            _state = AccessState.Empty;
            _warnings.Clear();
            _warnings.Add("etcd's users and roles are not copied: "
                + (e.IsDenied ? "only a user with the role root can read them" : "the server does not have that API"));
            isEnabled |= e.IsDenied;
            if (isEnabled) AddUser(Principal.Root, default, [Principal.Root]);
        }

        if (isEnabled && !Apply("authentication", new(AccessAction.Enable)))
            throw new ImportException("etcd has authentication enabled, but no user root with the role root");
    }

    /// <summary>Reads them from etcd's database, with their passwords and whether authentication is enabled.</summary>
    /// <exception cref="FormatException">The database is damaged.</exception>
    public void Read(BoltReader database)
    {
        foreach (var item in database.Items(EtcdLayout.Roles))
        {
            var role = Api.StoredRole.Parser.ParseFrom(item.Value.Span);
            if (IsAt(item, role.Name, "role")) AddRole(NameOf(item.Key.Span), role.Permissions);
        }

        foreach (var item in database.Items(EtcdLayout.Users))
        {
            var (name, user) = (NameOf(item.Key.Span), Api.StoredUser.Parser.ParseFrom(item.Value.Span));
            if (!IsAt(item, user.Name, "user")) continue;
            var stored = user.Options is { NoPassword: true } ? default : user.Password.Span;
            var hash = EtcdPasswords.Import(stored);
            if (hash is [] && !stored.IsEmpty)
                _warnings.Add($"the password of {Quote(name)} is not copied: it is not bcrypt with a cost of 4 to 16");
            AddUser(name, hash, [.. user.Roles.Select(role => NameOf(role.Span))]);
        }

        var isEnabled = database.Items(EtcdLayout.Auth)
            .Any(item => item.Key.Span.SequenceEqual(EtcdLayout.AuthEnabled) && item.Value.Span is not [0]);
        if (isEnabled && !Apply("authentication", new(AccessAction.Enable)))
            throw new FormatException("it has authentication enabled, but no user root with the role root");
    }

    // etcd 3.4 has no call that tells this. No user has an empty name.
    private static async Task<bool> ChecksPasswordsAsync(IEtcdConnection etcd, CancellationToken cancellation)
    {
        try
        {
            await etcd.CallAsync<Api.AuthenticateResponse>(
                "Auth/Authenticate", new Api.AuthenticateRequest(), cancellation);
            return true;
        }
        catch (ImportException e) when (e.IsUnimplemented || e.Is(EtcdErrors.AuthDisabled))
        {
            return false;
        }
        catch (ImportException e) when (e.Is(EtcdErrors.AuthFailed))
        {
            return true;
        }
    }

    private static byte[] HashOf(string user, Api.AuthenticateRequest? login) =>
        login is { Password.Length: > 0 } && login.Name == user
        && Encoding.UTF8.GetByteCount(login.Password) <= PasswordHash.MaxPasswordBytes
            ? PasswordHash.Create(login.Password)
            : [];

    // Names that are not UTF-8 could otherwise become equal. The control character gets them refused.
    private static string NameOf(ReadOnlySpan<byte> bytes) =>
        Encoding.UTF8.GetString(bytes) + (Utf8.IsValid(bytes) ? "" : "\0");

    private static string Quote(string name) => $"\"{Printable.Excerpt(name, Principal.MaxNameBytes)}\"";

    private bool LacksRoot(string name) =>
        _state.Users.GetValueOrDefault(name)?.Roles.Contains(Principal.Root) == false;

    // etcd finds a record by its key in some places, and by its name in others.
    private bool IsAt(BoltItem item, ByteString name, string kind)
    {
        if (item.Key.Span.SequenceEqual(name.Span)) return true;
        _warnings.Add($"the {kind} {Quote(NameOf(item.Key.Span))} is not copied: its record has another name");
        return false;
    }

    private void AddRole(string name, IEnumerable<Api.Permission> permissions)
    {
        if (name == Principal.BackupRole)
        {
            _warnings.Add($"the role {Quote(name)} is not copied: here it would allow backups, which show all keys");
            return;
        }

        if (!Add($"the role {Quote(name)}", name, new(AccessAction.AddRole) { Role = name })) return;
        foreach (var given in permissions)
        {
            var what = $"the permission of the role {Quote(name)} on {Printable.Quote(given.Key.Span)}";
            // For etcd, an empty key is beyond all others.
            if (!Enum.IsDefined(given.PermType) || given.Key.IsEmpty
                || Permissions.Range(given.Key, given.RangeEnd) is not { } range)
            {
                _warnings.Add($"{what} is not copied: it allows nothing");
                continue;
            }

            // etcd can list one range twice and then allows both; here a second grant replaces the first.
            var type = (PermissionType)given.PermType;
            if (_state.Roles[name].Permissions.Any(other => other.Range.HasBoundsOf(range) && other.Type != type))
                type = PermissionType.ReadWrite;
            Apply(what, new(AccessAction.GrantPermission) { Role = name, Permission = new Permission(type, range) });
        }
    }

    private void AddUser(string name, ReadOnlyMemory<byte> hash, IList<string> roles)
    {
        if (!Add($"the user {Quote(name)}", name, new(AccessAction.AddUser) { User = name, Hash = hash })) return;
        if (name == InitPrometheus)
            _warnings.Add($"the certificate that `init` makes for Prometheus gets the rights of {Quote(name)}");
        // etcd looks for the role root with a binary search, which can miss it in a list that is out of order.
        var sides = roles.Select(role => Math.Sign(string.CompareOrdinal(role, Principal.Root))).ToList();
        var isSorted = sides.SequenceEqual(sides.Order());
        foreach (var role in roles)
        {
            var what = $"the role {Quote(role)} of the user {Quote(name)}";
            if (role == Principal.Root && !isSorted) _warnings.Add($"{what} is not copied: its roles are out of order");
            else Apply(what, new(AccessAction.GrantRole) { User = name, Role = role });
        }
    }

    private bool Add(string what, string name, ChangeAccess change)
    {
        if (Principal.IsName(name)) return Apply(what, change);
        _warnings.Add(
            $"{what} is not copied: a name must have 1 to {Principal.MaxNameBytes} bytes and no control characters");
        return false;
    }

    private bool Apply(string what, ChangeAccess change)
    {
        if (AccessEditor.Apply(ref _state, new Uid(_nextId++), change) is not { } denial) return true;
        _warnings.Add($"{what} is not copied: {denial.Text}");
        return false;
    }
}

using System.Text;
using Google.Protobuf;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>Writes users and roles to a database of etcd, which can check only bcrypt hashes. Authentication stays
/// enabled even if passwords are lost, so that nobody gains a right.</summary>
internal static class ExportedUsers
{
    /// <summary>Returns what does not carry over.</summary>
    public static List<string> Write(BoltWriter bolt, AccessState access, string? rootPassword)
    {
        if (rootPassword is not null && access.Users.TryGetValue(Principal.Root, out var root))
            access = access.With(root with { Hash = EtcdPasswords.Hash(rootPassword) });
        bolt.Add(
            EtcdLayout.Auth, (EtcdLayout.AuthEnabled, [Convert.ToByte(access.IsEnabled)]),
            (EtcdLayout.AuthRevision, EtcdLayout.Number(access.Revision)));
        bolt.Add(EtcdLayout.Roles, access.Roles.Values.Select(role => Item(role.Name, new Api.StoredRole
        {
            Name = ByteString.CopyFromUtf8(role.Name),
            Permissions = { role.Permissions.Where(HoldsKeys).Select(Permissions.Etcd) },
        })));
        bolt.Add(EtcdLayout.Users, access.Users.Values.Select(user => Item(user.Name, new Api.StoredUser
        {
            Name = ByteString.CopyFromUtf8(user.Name),
            Password = Responses.Bytes(BcryptHash.ForEtcd(user.Hash)),
            Roles = { user.Roles.Select(ByteString.CopyFromUtf8) },
            // An empty hash matches nothing. With the option no_password, the user could never get one.
            Options = new(),
        })));
        return [.. Losses(access, rootPassword is not null)];
    }

    private static (byte[], byte[]) Item(string name, IMessage record) =>
        (Encoding.UTF8.GetBytes(name), record.ToByteArray());

    // No key is below a zero byte. As the end of a range, etcd takes that byte for no end.
    private static bool HoldsKeys(Permission permission) =>
        !permission.Range.IsEmpty && permission.Range.To is not { Span: [0] };

    private static bool LosesPassword(UserEntry user) => !user.Hash.IsEmpty && !BcryptHash.IsValid(user.Hash.Span);

    private static IEnumerable<string> Losses(AccessState access, bool setsRoot)
    {
        foreach (var user in access.Users.Values.Where(LosesPassword))
            yield return $"the user \"{user.Name}\" loses its password, because etcd cannot check its hash; "
                + (user.Name == Principal.Root ? "export with --root-password-file" : "use `etcdctl user passwd`");
        if (setsRoot && !access.Users.ContainsKey(Principal.Root))
            yield return "there is no user root, so its password is not set";
        if (access.Roles.ContainsKey(Principal.BackupRole))
            yield return $"the role {Principal.BackupRole} does not allow snapshots in etcd, which needs the role root";
    }
}

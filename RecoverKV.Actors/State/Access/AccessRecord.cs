using System.IO.Hashing;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R16: an <see cref="AccessEntry"/> as checkpoints store it (message <c>AccessRecord</c> of
/// peer.proto).</summary>
/// <param name="Id">The id of the entry, from 1.</param>
/// <param name="Bytes">Its contents, which never change.</param>
internal readonly record struct AccessRecord(long Id, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>The largest record. It fits in one message at the smallest frame size.</summary>
    public const int MaxBytes = 32 * 1024;

    private const int Switch = 0, User = 1, Role = 2;

    /// <summary>The record's checksum, which is also its contribution to the state's digest.</summary>
    public ulong Digest => XxHash3.HashToUInt64(Bytes.Span, Id);

    /// <summary>Encodes an entry.</summary>
    public static AccessRecord Of(AccessEntry entry)
    {
        var writer = new WireWriter();
        switch (entry)
        {
            case AccessSwitch(var isEnabled, var revision):
                writer.Bool(7, isEnabled);
                writer.Int(8, revision);
                break;
            case UserEntry user:
                writer.Int(1, User);
                writer.String(2, user.Name);
                writer.Bytes(3, user.Hash.Span);
                writer.Int(4, user.Login);
                foreach (var role in user.Roles) writer.String(5, role);
                break;
            case RoleEntry role:
                writer.Int(1, Role);
                writer.String(2, role.Name);
                foreach (var permission in role.Permissions) AccessCodec.Write(writer, 6, permission);
                break;
        }

        return new AccessRecord(entry.Id, writer.ToArray());
    }

    /// <summary>Its entry, which refers to <see cref="Bytes"/>.</summary>
    /// <exception cref="FormatException">The record is malformed.</exception>
    public AccessEntry Decode()
    {
        var (kind, name, login, isEnabled, revision) = (0L, "", 0L, false, 0L);
        var (roles, permissions) = (new List<string>(), new List<Permission>());
        ReadOnlyMemory<byte> hash = default;
        var reader = new WireReader(Bytes);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: kind = reader.Int(); break;
                case 2: name = reader.String(); break;
                case 3: hash = reader.Bytes(); break;
                case 4: login = reader.Int(); break;
                case 5: roles.Add(reader.String()); break;
                case 6: permissions.Add(AccessCodec.DecodePermission(reader.Bytes())); break;
                case 7: isEnabled = reader.Bool(); break;
                case 8: revision = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return kind switch
        {
            Switch => new AccessSwitch(isEnabled, revision),
            User when hash.IsEmpty || PasswordHash.IsValid(hash.Span) =>
                new UserEntry(Id, name, hash, login, [.. roles]),
            Role => new RoleEntry(Id, name, [.. permissions]),
            _ => throw new FormatException($"record {Id} of the users and roles is malformed"),
        };
    }
}

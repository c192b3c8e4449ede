using System.IO.Hashing;
using Google.Protobuf;
using RecoverKV.Actors.Schema;
using RecoverKV.Client.Contracts;
using Peer = RecoverKV.Actors.Schema.Peer;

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
        Peer.AccessEntry m = entry switch
        {
            AccessSwitch(var isEnabled, var revision) => new() { IsEnabled = isEnabled, Revision = revision },
            UserEntry user => new()
            {
                Kind = User,
                Name = user.Name,
                Hash = Protobuf.Wrap(user.Hash),
                Login = user.Login,
                Roles = { user.Roles },
            },
            RoleEntry role => new()
            {
                Kind = Role,
                Name = role.Name,
                Permissions = { role.Permissions.Select(p => Protobuf.Wrap(AccessCodec.Encode(p).Memory)) },
            },
            _ => throw new ArgumentException($"{entry.GetType().Name} has no format.", nameof(entry)),
        };
        return new AccessRecord(entry.Id, m.ToByteArray());
    }

    /// <summary>Its entry.</summary>
    /// <exception cref="FormatException">The record is malformed.</exception>
    public AccessEntry Decode()
    {
        var m = Peer.AccessEntry.Parser.Parse(Bytes);
        var hash = m.Hash.Memory;
        return m.Kind switch
        {
            Switch => new AccessSwitch(m.IsEnabled, m.Revision),
            User when hash.IsEmpty || PasswordHash.IsValid(hash.Span) || BcryptHash.IsValid(hash.Span) =>
                new UserEntry(Id, m.Name, hash, m.Login, [.. m.Roles]),
            Role => new RoleEntry(Id, m.Name, m.Permissions.ConvertAll(p => AccessCodec.DecodePermission(p.Memory))),
            _ => throw new FormatException($"record {Id} of the users and roles is malformed"),
        };
    }
}

using System.IO.Hashing;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;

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

    /// <summary>Whether it is a user whose password comes from etcd.</summary>
    public bool HasBcryptHash => BcryptHash.IsValid(new WireMessage(Bytes).Bytes(3).Span);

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
        var m = new WireMessage(Bytes);
        var hash = m.Bytes(3);
        return m.Int(1) switch
        {
            Switch => new AccessSwitch(IsEnabled: m.Bool(7), Revision: m.Int(8)),
            User when hash.IsEmpty || PasswordHash.IsValid(hash.Span) || BcryptHash.IsValid(hash.Span) =>
                new UserEntry(Id, Name: m.String(2), hash, Login: m.Int(4), Roles: m.Strings(5)),
            Role => new RoleEntry(Id, m.String(2), m.Messages(6, AccessCodec.DecodePermission)),
            _ => throw new FormatException($"record {Id} of the users and roles is malformed"),
        };
    }
}

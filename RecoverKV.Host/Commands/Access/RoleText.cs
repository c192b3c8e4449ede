using System.Text;
using System.Text.Json;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary>Prints roles and permissions.</summary>
internal static class RoleText
{
    /// <summary>The name of a role, followed by one line per permission.</summary>
    public static string Of(RoleInfo role, ByteForm form) => string.Join(
        '\n',
        role.Permissions.Select(permission => $"  {Of(permission.Type),-9}  {Of(permission.Range, form)}")
            .Prepend(Printable.Line($"Role {role.Name}")));

    /// <summary>A kind of permission, as the command line names it.</summary>
    public static string Of(PermissionType type) => type switch
    {
        PermissionType.Read => "read",
        PermissionType.Write => "write",
        _ => "readwrite",
    };

    /// <summary>A range in words.</summary>
    public static string Of(KeyRange range, ByteForm form) => range switch
    {
        { From.IsEmpty: true, To: null } => "all keys",
        { Single: not null } => $"key {Quote(range.From, form)}",
        { IsPrefix: true } => $"prefix {Quote(range.From, form)}",
        { To: { } to } => $"keys from {Quote(range.From, form)} up to {Quote(to, form)}",
        _ => $"keys from {Quote(range.From, form)} on",
    };

    /// <summary>Writes the fields of a role.</summary>
    public static void WriteRole(this Utf8JsonWriter json, RoleInfo role, ByteForm form)
    {
        json.WriteString("role", role.Name);
        json.WriteObjects("permissions", role.Permissions, permission => json.WritePermission(permission, form));
    }

    /// <summary>Writes the fields of a permission.</summary>
    public static void WritePermission(this Utf8JsonWriter json, Permission permission, ByteForm form)
    {
        json.WriteString("type", Of(permission.Type));
        json.WriteRange(permission.Range, form);
    }

    /// <summary>Writes the fields of a range.</summary>
    public static void WriteRange(this Utf8JsonWriter json, KeyRange range, ByteForm form)
    {
        if (range.Single is not null || range.IsPrefix)
        {
            json.WriteBytes(range.Single is null ? "prefix" : "key", range.From, form);
            return;
        }

        json.WriteBytes("from", range.From, form);
        if (range.To is { } to) json.WriteBytes("to", to, form);
    }

    private static string Quote(ReadOnlyMemory<byte> key, ByteForm form) =>
        $"\"{Encoding.UTF8.GetString(Printable.Escape(form.Print(key.Span), keepLayout: false))}\"";
}

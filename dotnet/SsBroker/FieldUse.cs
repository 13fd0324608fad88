using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;

namespace SsBroker;

/// <summary>
/// The fields of its own class that an accessor uses, according to its IL. Reflection alone shows no difference between
/// the stored <c>Ids => ids</c> and the computed <c>Total => Price * Count</c>.
/// </summary>
internal sealed class FieldUse
{
    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(it => (OpCode)it.GetValue(null)!).ToDictionary(code => code.Value);

    // What `return field;` compiles to, also in a debug build. Coverage tools add a call with a number.
    private static readonly OpCode[] PlainCodes =
        [OpCodes.Nop, OpCodes.Ldarg_0, OpCodes.Box, OpCodes.Stloc_0, OpCodes.Br_S, OpCodes.Br, OpCodes.Ldloc_0, OpCodes.Ret, OpCodes.Ldc_I4];

    private static readonly string[] Views = ["AsReadOnly", "AsEnumerable", "ToList", "ToArray"];

    private readonly Type owner;
    private readonly HashSet<MethodBase> visited = [];

    public FieldUse(Type owner, MethodInfo? accessor)
    {
        this.owner = owner;
        Visit(accessor);
        // `{ get; }` is plain, whatever a tool has added to its IL.
        IsPlain |= accessor?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;
    }

    /// <summary>The fields that it reads or assigns, also through other methods of the class.</summary>
    public HashSet<FieldInfo> Used { get; } = [];

    public HashSet<FieldInfo> Assigned { get; } = [];

    /// <summary>Whether it only returns a field, or a view or copy of the field's items.</summary>
    public bool IsPlain { get; private set; } = true;

    private void Visit(MethodBase? method)
    {
        if (method is null || !visited.Add(method))
        {
            return;
        }
        // The body of an iterator is in a class of its own.
        var iterator = method.GetCustomAttribute<StateMachineAttribute>()?.StateMachineType;
        Visit(iterator?.GetMethod("MoveNext", BindingFlags.Instance | BindingFlags.NonPublic));
        foreach (var (code, operand) in Instructions(method))
        {
            var isOwn = operand?.DeclaringType?.IsAssignableFrom(owner) == true;
            switch (operand)
            {
                case FieldInfo { IsStatic: false } field when isOwn:
                    Used.Add(field);
                    if (code == OpCodes.Stfld)
                    {
                        Assigned.Add(field);
                    }
                    break;
                case MethodInfo { IsStatic: false } called when isOwn:
                    IsPlain &= !called.IsVirtual;
                    Visit(called);
                    break;
                case MethodInfo called:
                    IsPlain &= Views.Contains(called.Name) || (called.IsStatic && called.ReturnType == typeof(void));
                    break;
                default:
                    IsPlain &= PlainCodes.Contains(code);
                    break;
            }
        }
    }

    /// <summary>Returns each instruction, with the field or method that it names.</summary>
    private static IEnumerable<(OpCode Code, MemberInfo? Operand)> Instructions(MethodBase method)
    {
        var bytes = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        var classArguments = method.DeclaringType?.GetGenericArguments();
        var position = 0;
        int Operand() => BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(position));
        while (position < bytes.Length)
        {
            var hasTwoBytes = bytes[position] == OpCodes.Prefix1.Value;
            var code = Codes[hasTwoBytes ? BinaryPrimitives.ReadInt16BigEndian(bytes.AsSpan(position)) : bytes[position]];
            position += code.Size;
            var namesMember = code.OperandType is OperandType.InlineField or OperandType.InlineMethod;
            yield return (code, namesMember ? method.Module.ResolveMember(Operand(), classArguments, method.GetGenericArguments()) : null);
            position += code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * Operand()),
                _ => 4,
            };
        }
    }
}
